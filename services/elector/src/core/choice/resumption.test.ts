// Tests when a suspended master is elected again, and with which in-sync sets (S2).
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { charterOf, LED_AT } from '../elector-core.fixture.ts';
import { attachAll, led, reporting } from '../mastership/led-cluster.fixture.ts';
import { setsAfterResumption } from './resumption.ts';
import { emptySet } from './sealed-data.ts';

test('S2: a suspended master that has missed its last epoch is resumed only after the wait of M2', (t) => {
  const charterAfter = (duration: number, epoch: number) => {
    const driver = led({ master: undefined, masterSession: undefined, promotedIn: 3 });
    attachAll(driver);
    const services = [serviceReportOf('db', { suspended: true, promotable: false })];
    reporting(driver, LED_AT + 50, LED_AT + duration, {
      r: { state: 'live', epoch, leaseEnded: true, services },
    });
    return driver.disk.charter;
  };
  const resumed = { master: 'r', epoch: 5, promotedIn: 3 };
  t.like(charterAfter(1_800, 3), { master: undefined, epoch: 4 });
  t.like(charterAfter(2_000, 3), resumed);
  t.like(charterAfter(100, 4), resumed);
});

test('S2: a resumption keeps the members, but ends a proposal, and a loss that was accepted with `off`', (t) => {
  const set = { ...emptySet('db', ['r']), number: 2, needed: { host: 'r', data: '0' } };
  const after = (part: Partial<InSyncSet>) =>
    setsAfterResumption(charterOf(1, { revision: 7, inSync: [{ ...set, ...part }] }));
  t.deepEqual(after({}), [set]);
  t.deepEqual(after({ next: ['r', 's'] }), [{ ...set, number: 8 }]);
  t.deepEqual(after({ commits: 'off' }), [
    { ...set, commits: 'off', number: 8, needed: undefined },
  ]);
});

test('S2: a suspended master is not resumed while another host has a promoted service', (t) => {
  const masterIf = (promoted: boolean) => {
    const driver = led({ master: undefined, masterSession: undefined, promotedIn: 3 });
    attachAll(driver);
    const services = [serviceReportOf('db', { suspended: true, promotable: false })];
    reporting(driver, LED_AT + 50, LED_AT + 500, {
      s: { state: 'live', promoted },
      r: { state: 'live', epoch: 4, leaseEnded: true, services },
    });
    return driver.disk.charter?.master;
  };
  t.is(masterIf(false), 'r');
  t.is(masterIf(true), undefined);
});

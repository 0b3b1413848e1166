// Tests which master learns how long the other hosts take to promote their applications (K2).
import type { Report } from '@koi/lib/protocol/report';
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { LED_AT } from '../elector-core.fixture.ts';
import { attachAll, HOLDING, led, master, reporting } from './led-cluster.fixture.ts';

const TIMES = [{ service: 'web', longest: 2_000 }];
const MEASURED = {
  trackRecord: { startTime: 0, serving: false, servedTime: undefined, promotionTimes: TIMES },
};

function web(state: 'started' | 'promoted'): Partial<Report> {
  const idle = { action: '', processId: 0, failure: '' };
  return { services: [{ name: 'web', priority: 50, state, promotable: true, ...idle }] };
}

/** Lets s take over from r, which has the times, and gives up its role in the given state. */
function takenOver(state: 'standby' | 'failed') {
  const driver = led();
  attachAll(driver);
  const s = web('started');
  reporting(driver, LED_AT + 50, LED_AT + 500, { r: { ...HOLDING, ...web('promoted') }, s });
  if (state === 'standby') driver.order({ kind: 'promote', runner: 's' }, LED_AT + 510);
  if (state === 'standby') driver.storeAll(['b', 'c'], LED_AT + 510);
  const r = { ...web('started'), ...MEASURED, state, epoch: 4, released: 4 };
  reporting(driver, LED_AT + 550, LED_AT + 700, { r, s });
  return driver;
}

test('K2: the new master of a planned switchover gets the times, also for an optional service', (t) => {
  const driver = takenOver('standby');
  t.like(driver.assigned('s'), { target: 'master', promotionTimes: TIMES });
  const services = [
    serviceReportOf('db', { state: 'promoted' }),
    serviceReportOf('web', { state: 'promoting', contained: true }),
  ];
  const s = { ...HOLDING, services, epoch: 5, released: 4 };
  driver.report('s', reportOf(LED_AT + 710, s), LED_AT + 710);
  t.like(driver.assigned('s'), { target: 'master', promotionTimes: TIMES });
});

test('K2: the new master of a failover does not get them', (t) => {
  const driver = takenOver('failed');
  t.is(master(driver, LED_AT + 700), 's');
  t.like(driver.assigned('s'), { target: 'master', promotionTimes: undefined });
});

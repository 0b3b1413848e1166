// M2: tests that a runner can be elected exactly if it can get a lease. If an elected runner gets no lease, an epoch is
// lost, and so is the time in which another runner could have been master.

import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { goOn, LED_AT, TIMES } from '../elector-core.fixture.ts';
import { attachAll, HOLDING, led, reporting } from '../mastership/led-cluster.fixture.ts';
import { ELECTIONS_IN_VAIN_MAX } from './assumed-lease.ts';

/** A moment after the wait for the last master. */
const COUNTED_OUT = 3_000;

test('M1, M2: a standby whose host was suspended with its clocks can be elected again', (t) => {
  const driver = led();
  attachAll(driver, ['r', 's', 'u']);
  const stoodStill = 10_000;
  reporting(driver, LED_AT + 50, LED_AT + 1_000, { r: HOLDING, s: { priority: 1 }, u: {} });
  reporting(driver, LED_AT + 1_050, LED_AT + 1_000 + stoodStill, { r: HOLDING, u: {} });
  const awake = LED_AT + 1_050 + stoodStill;
  const dies = awake + 500;
  const end = dies + COUNTED_OUT;
  const leases: number[] = [];
  goOn(driver, awake, end, (now) => {
    if (now < dies) driver.report('r', reportOf(now, HOLDING), now);
    driver.report('u', reportOf(now), now);
    driver.report('s', reportOf(now, { priority: 1, uptime: 60_000 + now - stoodStill }), now);
    leases.push(driver.assigned('s')?.lease?.duration ?? 0);
  });
  const { master, epoch } = driver.core.cluster(end);
  t.deepEqual({ master, epoch }, { master: 's', epoch: 5 });
  t.true((leases.at(-1) ?? 0) > TIMES.masterLease - TIMES.heartbeat, `${leases.at(-1)}`);
});

test('M2: a runner that gets no replies is not chosen, with this reason, until it gets them again', (t) => {
  const driver = led();
  attachAll(driver);
  reporting(driver, LED_AT + 50, LED_AT + 500, { r: HOLDING, s: {} });
  const deaf = LED_AT + 550;
  let now = deaf;
  for (; now <= deaf + 2 * COUNTED_OUT; now += 50) {
    reporting(driver, now, now, { s: { unanswered: now - deaf } });
  }
  const lost = driver.core.cluster(now);
  t.deepEqual([lost.master, lost.epoch], [undefined, 4]);
  t.regex(lost.waiting, /s: it has received no reply for 6/);
  reporting(driver, now, now, { s: {} });
  const found = driver.core.cluster(now);
  t.deepEqual([found.master, found.epoch], ['s', 5]);
});

test('M2: if elected runners never get a lease, the number of used epochs is limited', (t) => {
  const driver = led();
  attachAll(driver);
  const span = 20_000;
  const from = LED_AT + COUNTED_OUT;
  goOn(driver, LED_AT + 50, from);
  for (let now = from; now <= from + span; now += 50) {
    goOn(driver, now, now);
    // The runner can be elected, but no longer when the election is committed.
    driver.report('s', reportOf(2 * now), now);
    const stores = driver.effects;
    driver.report('s', reportOf(2 * now + 1, { unanswered: 5_000 }), now);
    driver.effects = stores;
    if (driver.sent('store').length > 0) driver.storeAll(['b', 'c'], now);
  }
  const used = driver.core.cluster(from + span).epoch - 4;
  t.true(used > ELECTIONS_IN_VAIN_MAX, `${used}`);
  t.true(used <= ELECTIONS_IN_VAIN_MAX + 1 + span / TIMES.masterLease, `${used}`);
});

// Tests which runners get an assignment after a change, and that it is sent at once, without waiting for a report.

import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { LED_AT } from '../elector-core.fixture.ts';
import { attachAll, HOLDING, led } from './led-cluster.fixture.ts';

/** r is master and s is a standby. Both have got their assignments. */
function settled() {
  const driver = led();
  attachAll(driver);
  driver.report('r', reportOf(1, HOLDING), LED_AT + 50);
  driver.report('s', reportOf(1), LED_AT + 50);
  return driver;
}

test("an administrator's order reaches its runner at once, and no other runner", (t) => {
  const driver = settled();
  driver.order({ kind: 'stop', runner: 's' }, LED_AT + 60);
  t.is(driver.assigned('s'), undefined, 'not before the commit');
  driver.storeAll(['b', 'c'], LED_AT + 61);
  t.is(driver.assigned('s')?.target, 'stopped');
  t.is(driver.assigned('r'), undefined);
  driver.until(LED_AT + 100);
  t.is(driver.assigned('s'), undefined, 'and not twice');
});

test('a runner that reconnects gets what has changed in the meantime', (t) => {
  const driver = settled();
  driver.step({ kind: 'runner-lost', runner: 's', session: 'session-s' }, LED_AT + 55);
  driver.order({ kind: 'stop', runner: 's' }, LED_AT + 60);
  driver.storeAll(['b', 'c'], LED_AT + 61);
  t.is(driver.assigned('s'), undefined);
  driver.attach('s', LED_AT + 70);
  t.is(driver.assigned('s')?.target, 'stopped');
});

test('M7: a new session gets an assignment even if nothing has changed', (t) => {
  const driver = settled();
  driver.step({ kind: 'runner-lost', runner: 's', session: 'session-s' }, LED_AT + 55);
  driver.attach('s', LED_AT + 70, 'anew');
  t.is(driver.assigned('s')?.session, 'anew');
  t.is(driver.assigned('s')?.target, 'standby');
});

test('a master must step down as soon as its own report has a reason for it', (t) => {
  const driver = settled();
  driver.report('r', reportOf(2, { ...HOLDING, state: 'failed' }), LED_AT + 60);
  t.is(driver.assigned('r')?.release, 4);
  t.is(driver.assigned('r')?.target, 'standby');
});

test('a master that turns passive must step down, and keeps its lease meanwhile', (t) => {
  const driver = settled();
  driver.report('r', reportOf(2, HOLDING), LED_AT + 55);
  t.like(driver.assigned('r'), { target: 'master', release: 3 });
  driver.report('r', reportOf(3, { ...HOLDING, mode: 'passive' }), LED_AT + 60);
  t.like(driver.assigned('r'), { target: 'standby', release: 4, lease: { epoch: 4 } });
});

test('M5: a master that must step down before it has taken up its epoch gets no lease', (t) => {
  const leasedEpoch = (manual: boolean, epoch: number) => {
    const driver = led({ manual });
    attachAll(driver);
    driver.report('r', reportOf(1, { epoch }), LED_AT + 50);
    return driver.assigned('r')?.lease?.epoch;
  };
  t.is(leasedEpoch(true, 0), undefined);
  t.is(leasedEpoch(false, 0), 4);
  t.is(leasedEpoch(true, 4), 4);
});

// Tests for how long a standby holds back the stop of its database while commits may wait for it (D14).
import test from 'ava';
import { begun, definition, Trial } from '../runner-core.fixture.ts';
import { LEAVES_WITHIN } from './leaving-standby.ts';

test('D14: a standby that stays in sync stops its database after 3 s all the same', (t) => {
  const trial = Trial.standby(definition('db'));
  trial.feed({ kind: 'status-wanted', service: 'db' });
  const { run } = trial.script('db');
  const reported = { replication: { durable: '1.5' } };
  trial.feed({ kind: 'script-ended', run, end: { kind: 'exited', code: 91 }, reported });
  const order = () => begun(trial.assign({ target: 'stopped', master: 'b', confirms: true }));
  for (const end = trial.now + LEAVES_WITHIN; trial.now < end; trial.now += 100)
    t.deepEqual(order(), []);
  t.deepEqual(order(), ['db stop']);
});

test('D14: a standby that has only reported its data also waits until it has left the set', (t) => {
  const trial = Trial.standby(definition('db'));
  trial.feed({ kind: 'status-wanted', service: 'db' });
  const { run } = trial.script('db');
  const reported = { data: '5.0' };
  trial.feed({ kind: 'script-ended', run, end: { kind: 'exited', code: 91 }, reported });
  t.deepEqual(begun(trial.assign({ target: 'stopped', master: 'b', confirms: true })), []);
  t.deepEqual(begun(trial.assign({ target: 'stopped', master: 'b' })), ['db stop']);
});

// Tests that slow scripts keep no other service up after a lost lease (M4).
import test from 'ava';
import { begun, definition, killed, logged, Trial } from '../runner-core.fixture.ts';

/** A master whose services have just been killed, because the application's demote was too slow. */
function afterTheKill(): Trial {
  const trial = Trial.master(definition('mount', 10), definition('app', 70));
  for (const service of killed(trial.pass(1_600 + 700))) trial.feed({ kind: 'killed', service });
  trial.endAs('app', { kind: 'signalled', signal: 'SIGKILL' });
  return trial;
}

test("M4: a stop does not wait for another service's diagnostics", (t) => {
  const trial = afterTheKill();
  t.deepEqual(trial.scripts, ['app stop']);
  t.deepEqual(begun(trial.end('app')), ['mount stop', 'app failed']);
});

test('M4: it waits only a moment for a slow stop, which the log names', (t) => {
  const trial = afterTheKill();
  t.deepEqual(begun(trial.pass(101)), ['mount stop']);
  trial.end('mount');
  trial.pass(2_000);
  t.regex(logged(trial.end('app')), /after somebody else could be promoted; late: app$/m);
});

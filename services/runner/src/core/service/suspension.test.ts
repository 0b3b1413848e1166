// Tests which primaries a lost lease suspends, and how a suspension ends, as far as the stories do not (S1, S4).
import test from 'ava';
import type { ScriptEnd } from '../facts/input.ts';
import type { ServiceDefinition } from '../facts/service-definition.ts';
import { begun, definition, Trial } from '../runner-core.fixture.ts';

const DATABASE: ServiceDefinition = { ...definition('db', 50), inSuspension: 'frozen' };
const SUSPEND_FOR = 60_000;

function afterLease(...others: readonly ServiceDefinition[]): Trial {
  const trial = new Trial({ suspendFor: SUSPEND_FOR });
  trial.folder(DATABASE, ...others);
  trial.promote(1, 1_600, { resumableFrom: 1 });
  trial.finish();
  trial.pass(1_600);
  return trial;
}

function suspended(): Trial {
  const trial = afterLease();
  const { run } = trial.script('db');
  const reported = { isSuspended: true };
  trial.feed({ kind: 'script-ended', run, end: { kind: 'exited', code: 0 }, reported });
  return trial;
}

test("S1: a user's service without a priority prevents no suspension, unlike a lower one", (t) => {
  const nextTo = (other: ServiceDefinition) =>
    afterLease(other).script('db').environment.suspendFor;
  t.is(nextTo(definition('app')), SUSPEND_FOR);
  t.is(nextTo(definition('app', 10)), undefined);
});

test('S4: a suspended primary is killed as soon as its files forbid a promotion', (t) => {
  const trial = suspended();
  t.deepEqual(begun(trial.folder(DATABASE)), []);
  t.deepEqual(begun(trial.folder({ ...DATABASE, noWayDown: 'its file is wrong' })), ['db demote']);
  t.like(trial.script('db').environment, { reason: 'lost-lease', suspendFor: undefined });
});

test('S4, M6: the kill of a suspended primary is repeated if nobody saw its end, even without a leader', (t) => {
  const afterKill = (end: ScriptEnd) => {
    const trial = suspended();
    trial.assign({ master: 'b', release: 1 });
    trial.restart(10, true, { suspendFor: SUSPEND_FOR });
    trial.endAs('db', end);
    return trial;
  };
  t.deepEqual(afterKill({ kind: 'exited', code: 0 }).scripts, []);
  const trial = afterKill({ kind: 'unknown', reason: 'its wrapper is gone' });
  t.deepEqual(trial.scripts, ['db demote']);
  t.like(trial.script('db').environment, { reason: 'lost-lease', suspendFor: undefined });
});

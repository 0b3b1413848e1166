// Tests that a service which is down on its master is demoted with the others, in case it was started by hand (F3).
import test from 'ava';
import { definition, killed, Trial } from '../runner-core.fixture.ts';

const APPLICATION = { ...definition('app', 70), onFailure: { failover: false } };

/** A master whose application has failed. Its status does not end, as while a unit is starting. */
function inPause(): Trial {
  const trial = Trial.master(APPLICATION);
  trial.feed({ kind: 'status-wanted', service: 'app' });
  trial.end('app', 1);
  trial.finish();
  trial.feed({ kind: 'status-wanted', service: 'app' });
  return trial;
}

test('F3: a switchover waits for its demote, and it starts as a standby', (t) => {
  const trial = inPause();
  trial.promote(1, 1_600, { target: 'standby', release: 1 });
  trial.endAs('app', { kind: 'cut-short' });
  t.deepEqual([trial.scripts, trial.report?.released], [['app demote'], 0]);
  trial.end('app');
  t.is(trial.report?.released, 1);
  trial.finish();
  trial.pass(1_000);
  trial.finish();
  t.is(trial.stateOf('app'), 'started');
});

for (const hasRestarted of [false, true]) {
  const who = hasRestarted ? 'the next koi-runner' : 'koi-runner';
  test(`F3: after a lost lease, ${who} demotes and kills it`, (t) => {
    const trial = inPause();
    if (hasRestarted) trial.restart(1_600);
    else trial.pass(1_600);
    trial.endAs('app', { kind: 'cut-short' });
    t.like(trial.script('app'), { action: 'demote', environment: { reason: 'lost-lease' } });
    t.deepEqual(killed(trial.pass(700)), ['app']);
  });
}

test('F3: a demote that fails for a stopped service is no new failure', (t) => {
  const trial = inPause();
  trial.end('app');
  trial.promote(1, 1_600, { target: 'standby', release: 1 });
  trial.end('app', 1);
  t.true(trial.runner.promoted);
  trial.end('app');
  t.false(trial.runner.promoted);
  t.is(trial.report?.failures.length, 1);
});

test('F3: a new service that has failed is demoted too', (t) => {
  const base = definition('base', 10);
  const trial = Trial.master(base);
  trial.folder(base, definition('app', 70));
  trial.finish(0, ['promote']);
  trial.end('app', 1);
  trial.finish();
  trial.pass(1_600);
  t.deepEqual(trial.scripts, ['app demote']);
});

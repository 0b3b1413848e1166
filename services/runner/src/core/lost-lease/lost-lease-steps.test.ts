// Tests how services are taken down after a lease has ended, also if the deadman acts first (M4).
import test from 'ava';
import type { TakenDown } from '../facts/input.ts';
import { begun, definition, killed, logged, reports, Trial } from '../runner-core.fixture.ts';

const DISK = definition('disk', 10);
const WEB = definition('web', 20);

function kinds(effects: readonly { readonly kind: string }[]): readonly string[] {
  return effects.map(({ kind }) => kind);
}

test('M4: the lock is taken before the first demote', (t) => {
  const trial = Trial.master(WEB);
  const effects = kinds(trial.pass(1_600));
  t.true(effects.indexOf('claim-demotion') < effects.indexOf('run'));
});

test("M4: if the deadman is first, koi-runner starts no scripts until it has the deadman's result", (t) => {
  const trial = Trial.master(DISK, WEB);
  trial.quicker = 'deadman';
  t.deepEqual(begun(trial.pass(1_800)), []);
  t.true(trial.report?.promoted);
  trial.feed({
    kind: 'deadman-acted',
    epoch: 1,
    after: 150,
    services: [
      { name: 'web', outcome: 'demoted' },
      { name: 'disk', outcome: 'demoted' },
    ],
  });
  t.is(trial.stateOf('web'), 'started');
  t.false(trial.report?.promoted);
  // Each service needs a good status before anything else happens to it.
  t.deepEqual(trial.scripts, ['disk status', 'web status']);
});

test('M4: a service that the deadman had to kill counts as failed', (t) => {
  const trial = Trial.master(WEB);
  trial.quicker = 'deadman';
  trial.pass(1_700);
  const services = [{ name: 'web', outcome: 'killed' }] as const;
  trial.feed({ kind: 'deadman-acted', epoch: 1, after: 800, services });
  t.is(trial.stateOf('web'), 'failed');
  t.false(trial.report?.promoted);
  t.is(trial.report?.state, 'failed');
  t.regex(logged(trial.pass(20_000)), /failures were cleared/);
});

test('M4: if the deadman reports nothing for demoteGrace, koi-runner takes over', (t) => {
  const trial = Trial.master(WEB);
  trial.quicker = 'deadman';
  trial.pass(1_600);
  trial.quicker = 'runner';
  const effects = trial.pass(1_000);
  t.true(effects.some((effect) => effect.kind === 'claim-demotion' && effect.force));
});

test('M4: if a service is still promoted when the time is over, the fence hook runs once', (t) => {
  const trial = Trial.master(WEB);
  const effects = trial.pass(1_600 + 60_000);
  t.deepEqual(killed(effects), ['web']);
  const fences = effects.filter((effect) => effect.kind === 'fence');
  t.is(fences.length, 1);
  t.regex(logged(effects), /still promoted 1\.0 s after the lease of epoch 1 ended/);
});

test('M4: if services go down in time, the fence hook does not run, and the margin is logged', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(1_600 + 310);
  const effects = trial.end('web');
  t.regex(logged(effects), /down 310 ms after the lease ended, 690 ms before anybody else could/);
  t.regex(reports(effects).at(-1)?.failures.at(-1)?.text ?? '', /epoch 1: down 310 ms/);
  t.false(trial.pass(60_000).some(({ kind }) => kind === 'fence'));
});

test('M4: a planned demote slower than demoteGrace causes a warning with the name of the service', (t) => {
  const trial = Trial.master(WEB);
  trial.assign({ target: 'standby', release: 1 });
  trial.pass(1_100);
  t.regex(logged(trial.end('web')), /web: its demote took 1\.1 s, but demoteGrace is 1\.0 s/);
});

test('M6: the lease is stored before the record, and both before the script starts', (t) => {
  const trial = Trial.standby(WEB);
  const effects = kinds(trial.promote(1));
  t.deepEqual(effects.slice(0, 2), ['lease', 'record']);
  t.true(effects.includes('run'));
});

test('M4: after a long pause, koi-runner does not kill services that the deadman has demoted', (t) => {
  const trial = Trial.master(WEB);
  trial.quicker = 'deadman';
  trial.now += 60_000;
  t.deepEqual(killed(trial.feed({ kind: 'late', away: 60_000 })), []);
  const services = [{ name: 'web', outcome: 'demoted' }] as const;
  const effects = trial.feed({ kind: 'deadman-acted', epoch: 1, after: 150, services });
  t.deepEqual(killed(effects), []);
  t.is(trial.stateOf('web'), 'started');
  // The margin counts until the deadman had finished, not until its result arrived.
  t.regex(logged(effects), /down 150 ms after the lease ended, 850 ms before anybody else/);
});

test('M4: even with a new lease, no script starts until the deadman has finished', (t) => {
  const trial = Trial.master(WEB);
  trial.quicker = 'deadman';
  trial.pass(1_700);
  t.deepEqual(begun(trial.promote(2)), []);
  const services = [{ name: 'web', outcome: 'demoted' }] as const;
  trial.feed({ kind: 'deadman-acted', epoch: 1, after: 900, services });
  trial.finish(91);
  t.is(trial.stateOf('web'), 'promoted');
});

test('M4: after koi-runner has taken over from a deadman, status scripts find out what that one had done', (t) => {
  const trial = Trial.master(DISK, WEB);
  trial.quicker = 'deadman';
  trial.pass(1_700);
  trial.promote(2);
  trial.quicker = 'runner';
  trial.pass(900);
  t.deepEqual(trial.scripts, ['web demote']);
  trial.end('web');
  trial.end('disk');
  t.deepEqual(trial.scripts, ['web status', 'disk status']);
});

test('M4: if the deadman has changed nothing, the margin counts until koi-runner has finished', (t) => {
  const trial = Trial.master(WEB);
  trial.quicker = 'deadman';
  trial.pass(1_700);
  trial.feed({ kind: 'deadman-acted', epoch: 1, after: 0, services: [] });
  t.deepEqual(trial.scripts, ['web demote']);
  trial.pass(200);
  t.regex(logged(trial.end('web')), /down 300 ms after the lease ended/);
});

test('M4: a koi-runner that is told twice to stop leaves everything to an active deadman', (t) => {
  const trial = Trial.master(WEB);
  trial.quicker = 'deadman';
  trial.pass(1_700);
  const effects = [...trial.feed({ kind: 'stop' }), ...trial.feed({ kind: 'stop' })];
  t.deepEqual(killed(effects), []);
  t.true(effects.some((effect) => effect.kind === 'exit' && effect.detached));
});

test('M4: a kill after a failed stop waits until the deadman has finished', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  trial.end('web', 1);
  trial.end('web');
  t.deepEqual(trial.scripts, ['web stop']);
  trial.quicker = 'deadman';
  trial.pass(1_700);
  t.deepEqual(killed(trial.end('web', 1)), []);
  t.deepEqual(killed(trial.folder(WEB)), []);
  // The deadman has left the service to koi-runner.
  const effects = trial.feed({ kind: 'deadman-acted', epoch: 1, after: 0, services: [] });
  t.deepEqual(killed(effects), ['web']);
});

test('M4: a service whose stop has failed is killed even if the deadman has demoted it', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  trial.end('web', 1);
  trial.end('web');
  trial.quicker = 'deadman';
  trial.pass(1_700);
  t.deepEqual(killed(trial.end('web', 1)), []);
  const services = [{ name: 'web', outcome: 'demoted' }] as const;
  const effects = trial.feed({ kind: 'deadman-acted', epoch: 1, after: 150, services });
  t.deepEqual(killed(effects), ['web'], 'it runs as long as its stop has not succeeded');
  t.notRegex(logged(trial.pass(20_000)), /failures were cleared/);
  t.regex(logged(trial.feed({ kind: 'killed', service: 'web' })), /failures were cleared/);
});

test('M4: a service that had failed before the deadman demoted it is still stopped', (t) => {
  const trial = Trial.standby(WEB);
  trial.promote(1);
  trial.end('web', 1);
  t.deepEqual(trial.scripts, ['web failed']);
  trial.quicker = 'deadman';
  trial.pass(1_700);
  trial.endAs('web', { kind: 'cut-short' });
  const services = [{ name: 'web', outcome: 'demoted' }] as const;
  const effects = trial.feed({ kind: 'deadman-acted', epoch: 1, after: 150, services });
  t.deepEqual(begun(effects), ['web stop']);
  trial.end('web');
  t.is(trial.stateOf('web'), 'failed');
});

test('M4, M8: another master of a later epoch ends the lease at once, except in maintenance', (t) => {
  const overtake = (on: boolean) => {
    const trial = Trial.master(WEB);
    trial.promote(1, 1_600, { maintenance: { on, change: 1 } });
    return [begun(trial.assign({ master: 'b', release: 1 })), killed(trial.pass(700))];
  };
  t.deepEqual(overtake(false), [['web demote'], ['web']]);
  t.deepEqual(overtake(true), [[], []]);
});

test("M4: the deadman's lock ends a running lease of its epoch, and none of a later one", (t) => {
  const afterLockOf = (epoch: number) => {
    const trial = Trial.standby(WEB);
    trial.promote(2);
    trial.finish();
    trial.pass(1_590);
    trial.feed({ kind: 'demotion-claimed', epoch, by: 'deadman' });
    trial.feed({ kind: 'deadman-acted', epoch, after: 0, services: [] });
    trial.promote(2);
    return [trial.runner.isMasterAt(trial.now), killed(trial.pass(700))];
  };
  t.deepEqual(afterLockOf(2), [false, ['web']]);
  t.deepEqual(afterLockOf(1), [true, []]);
});

function loseLeaseToDeadman(trial: Trial): void {
  trial.quicker = 'deadman';
  trial.pass(1_700);
}

/** Passes on the deadman's result for web. Returns the scripts that start. */
function deadmanHas(trial: Trial, outcome: TakenDown): readonly string[] {
  const services = [{ name: 'web', outcome }];
  return begun(trial.feed({ kind: 'deadman-acted', epoch: 1, after: 100, services }));
}

for (const [outcome, state, scripts] of [
  ['demoted', 'failing', ['web stop']],
  ['stopped', 'failed', []],
] as const) {
  const fate = scripts.length > 0 ? 'is repeated' : 'is over';
  test(`M4: the unfinished stop of a failed service ${fate} if the deadman has ${outcome} it`, (t) => {
    const trial = Trial.standby(WEB);
    trial.promote(1);
    trial.end('web', 1);
    trial.end('web');
    t.deepEqual(trial.scripts, ['web stop']);
    loseLeaseToDeadman(trial);
    t.deepEqual(deadmanHas(trial, outcome), scripts);
    t.is(trial.stateOf('web'), state);
    t.false(trial.runner.promoted);
  });
}

test('M4: a service that the deadman has stopped is started before its next promotion', (t) => {
  const comeBack = (outcome: TakenDown) => {
    const trial = Trial.master(WEB);
    loseLeaseToDeadman(trial);
    deadmanHas(trial, outcome);
    trial.end('web');
    trial.promote(2);
    return trial.scripts;
  };
  t.deepEqual(comeBack('stopped'), ['web start']);
  t.deepEqual(comeBack('demoted'), ['web promote']);
});

test("M4: the deadman's result changes nothing for a service that was found stopped meanwhile", (t) => {
  const trial = Trial.master(WEB);
  trial.folder(WEB);
  loseLeaseToDeadman(trial);
  trial.end('web', 92);
  t.false(trial.runner.promoted);
  deadmanHas(trial, 'demoted');
  t.deepEqual(trial.scripts, ['web start']);
});

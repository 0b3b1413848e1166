// Tests the restarts of a service on its host, after failures and on request (F1 to F4, F7).
import type { FailurePolicy } from '@koi/lib/base/service-action';
import test from 'ava';
import { shiftRecord } from '../facts/record.ts';
import type { Action } from '../facts/service-definition.ts';
import { Runner } from '../runner.ts';
import { begun, definition, killed, OPTIONS, Trial } from '../runner-core.fixture.ts';
import { PAUSE_MAX, PROOF_TIME_MIN } from './restarts.ts';

const LONG_LEASE = 2 * OPTIONS.recovery.reset;

function servicesWith(onFailure: FailurePolicy) {
  return [definition('db', 10), { ...definition('app', 20), onFailure }, definition('mail', 30)];
}

function masterWith(policy: FailurePolicy): Trial {
  const trial = Trial.master(...servicesWith(policy));
  trial.promote(1, LONG_LEASE);
  return trial;
}

/** The scripts that start meanwhile, without statuses. All of them succeed. */
function scriptsAfter(trial: Trial, cause: () => unknown): readonly string[] {
  const before = trial.effects.length;
  cause();
  trial.finish();
  return begun(trial.effects.slice(before)).filter((script) => !script.endsWith('status'));
}

function status(trial: Trial, code: number): void {
  trial.feed({ kind: 'status-wanted', service: 'app' });
  trial.end('app', code);
}

const crash = (trial: Trial) => scriptsAfter(trial, () => status(trial, 1));
const appOf = (trial: Trial) => trial.runner.services.find(({ name }) => name === 'app');
const checkOf = (trial: Trial) => appOf(trial)?.checks?.[0]?.text ?? '';

const RESTART = ['app failed', 'app stop', 'app start', 'app promote'];

test('F1: only the failed service is restarted, until its restarts are used up', (t) => {
  const trial = masterWith({ restarts: 2 });
  const before = trial.effects.length;
  t.deepEqual([crash(trial), crash(trial)], [RESTART, RESTART]);
  const effects = trial.effects.slice(before);
  t.true(effects.every((one) => one.kind !== 'report' || one.report.state === 'master'));
  t.true(effects.some((one) => one.kind === 'run' && one.environment.reason === 'failure'));
  t.is(appOf(trial)?.restarts, 2);
  t.true(crash(trial).includes('db stop'));
  t.is(trial.runner.state, 'failed');
});

test('F1: the count outlasts koi-runner, also in the middle of a restart', (t) => {
  const trial = masterWith({ restarts: 1 });
  status(trial, 1);
  trial.restart();
  t.deepEqual(
    scriptsAfter(trial, () => trial.promote(1, LONG_LEASE)),
    RESTART.slice(1),
  );
  crash(trial);
  t.is(trial.runner.state, 'failed');
});

test('F1: a calm time ends the count', (t) => {
  const trial = masterWith({ restarts: 1 });
  crash(trial);
  trial.now += OPTIONS.recovery.reset;
  t.deepEqual(crash(trial), RESTART);
});

test('F2: the pauses grow up to their limit, and the host stays master', (t) => {
  const trial = masterWith({ failover: false });
  for (const pause of [1_000, 1_000, 2_000, 4_000, 8_000, 16_000, PAUSE_MAX, PAUSE_MAX]) {
    t.deepEqual(crash(trial), RESTART.slice(0, 2));
    t.deepEqual(
      scriptsAfter(trial, () => trial.pass(pause - 1)),
      [],
    );
    t.is(trial.runner.state, 'master');
    t.deepEqual(
      scriptsAfter(trial, () => trial.pass(1)),
      RESTART.slice(2),
    );
  }
});

for (const action of ['start', 'promote'] satisfies Action[]) {
  test(`F2: after a failed ${action}, a higher priority does not wait`, (t) => {
    const trial = new Trial();
    trial.folder(...servicesWith({ failover: false }));
    trial.promote(1);
    for (const { service, action: running } of trial.running.values())
      trial.end(service, service === 'app' && running === action ? 1 : 0);
    t.deepEqual([trial.stateOf('app'), trial.stateOf('mail')], ['stopped', 'promoted']);
    t.is(trial.runner.state, 'master');
  });
}

test('F2: a host is a standby although the service cannot be promoted, and leaves it out', (t) => {
  const trial = Trial.standby(...servicesWith({ failover: false }));
  status(trial, 93);
  t.is(trial.runner.state, 'standby');
  t.regex(checkOf(trial), /cannot be promoted/);
  t.deepEqual(
    scriptsAfter(trial, () => trial.promote(1)),
    ['db promote', 'mail promote'],
  );
});

test('F3: after a failed stop nothing starts and nothing is released until the kill has ended', (t) => {
  const trial = masterWith({ restarts: 3, failover: false });
  status(trial, 1);
  trial.end('app');
  t.deepEqual(killed(trial.end('app', 1)), ['app']);
  t.deepEqual(
    scriptsAfter(trial, () => trial.pass(5_000)),
    [],
  );
  scriptsAfter(trial, () => trial.assign({ release: 1 }));
  t.is(trial.report?.released, 0);
  trial.feed({ kind: 'killed', service: 'app' });
  trial.finish();
  t.is(trial.report?.released, 1);
});

test('F3: a service that somebody starts in its pause is demoted with the others', (t) => {
  const trial = masterWith({ failover: false });
  crash(trial);
  status(trial, 90);
  t.true(scriptsAfter(trial, () => trial.assign({ release: 1 })).includes('app demote'));
});

test('F3: the keys do not apply to a service that reports data', (t) => {
  const trial = masterWith({ restarts: 3, failover: false });
  trial.feed({ kind: 'status-wanted', service: 'app' });
  const { run } = trial.script('app');
  trial.feed({
    kind: 'script-ended',
    run,
    end: { kind: 'exited', code: 0 },
    reported: { data: '7' },
  });
  t.regex(checkOf(trial), /failed.restarts and failed.failover do not apply/);
  crash(trial);
  t.is(trial.runner.state, 'failed');
});

test('F4: one crash is over with the restart, and a second one only after a steady time', (t) => {
  const trial = masterWith({ restarts: 3 });
  status(trial, 1);
  t.like(appOf(trial), {
    contained: true,
    checks: [{ name: 'keeps-running', prevents: 'serving' }],
  });
  trial.finish();
  t.is(checkOf(trial), '');
  crash(trial);
  scriptsAfter(trial, () => trial.pass(PROOF_TIME_MIN - 1));
  status(trial, 0);
  t.regex(checkOf(trial), /keeps failing/);
  scriptsAfter(trial, () => trial.pass(1));
  t.is(checkOf(trial), '');
});

test('F4: a former master reports the failure until it is told to recover', (t) => {
  const trial = masterWith({ failover: false });
  crash(trial);
  scriptsAfter(trial, () => trial.assign({ release: 1 }));
  scriptsAfter(trial, () => trial.pass(PAUSE_MAX));
  const restartOrders = [{ service: 'app', number: 7 }];
  scriptsAfter(trial, () => trial.assign({ release: 1, restartOrders }));
  t.regex(checkOf(trial), /while this host was master.*koi-admin recover/);
  trial.assign({ release: 1, recovery: 1 });
  t.is(checkOf(trial), '');
});

test('F4: a service that ran again for a while has not failed after a switchover', (t) => {
  const trial = masterWith({ restarts: 3, failover: false });
  crash(trial);
  scriptsAfter(trial, () => trial.pass(PROOF_TIME_MIN));
  crash(trial);
  scriptsAfter(trial, () => trial.pass(PROOF_TIME_MIN));
  t.regex(checkOf(trial), /keeps failing/);
  scriptsAfter(trial, () => trial.assign({ release: 1 }));
  t.is(checkOf(trial), '');
});

test('F7: an order restarts one service once, also without the keys', (t) => {
  const trial = masterWith({});
  const order = () =>
    trial.promote(1, LONG_LEASE, { restartOrders: [{ service: 'app', number: 7 }] });
  t.deepEqual(begun(order()), ['app demote']);
  t.like(appOf(trial), { restartOrder: 7, restarting: true, contained: true });
  t.deepEqual(scriptsAfter(trial, order), RESTART.slice(1));
  t.like(appOf(trial), { restarting: undefined, restarts: undefined, checks: undefined });
  t.deepEqual(scriptsAfter(trial, order), []);
});

test('F7: the restart ends even if the service cannot be promoted', (t) => {
  const trial = masterWith({ failover: false });
  status(trial, 93);
  trial.promote(1, LONG_LEASE, { restartOrders: [{ service: 'app', number: 7 }] });
  trial.finish(93);
  t.like(appOf(trial), { state: 'started', restartOrder: 7, restarting: undefined });
});

test('F1: the calm time counts from the failure, also on the clock of the next process', (t) => {
  const stateAfter = (calm: number) => {
    const trial = masterWith({ restarts: 1 });
    crash(trial);
    const { record } = trial.effects.findLast((one) => one.kind === 'record') ?? {};
    const ahead = 60_000;
    trial.now += ahead;
    trial.runner = new Runner(OPTIONS, trial.now, record && shiftRecord(record, ahead));
    trial.folder(...servicesWith({ restarts: 1 }));
    scriptsAfter(trial, () => trial.promote(1, LONG_LEASE));
    trial.now += calm;
    crash(trial);
    return trial.runner.state;
  };
  t.is(stateAfter(OPTIONS.recovery.reset - 1), 'failed');
  t.is(stateAfter(OPTIONS.recovery.reset), 'master');
});

test('F2: a master leaves out a service that it could not take down, until its files are repaired', (t) => {
  const app = { ...definition('app', 20), onFailure: { failover: false } };
  const mail = definition('mail', 30);
  const trial = Trial.standby({ ...app, noWayDown: 'its demote is not executable' }, mail);
  t.deepEqual(
    scriptsAfter(trial, () => trial.promote(1)),
    ['mail promote'],
  );
  t.deepEqual(
    scriptsAfter(trial, () => trial.folder(app, mail)),
    ['app promote'],
  );
});

test('F7: an order does not take down a service that is just starting after a failure', (t) => {
  const trial = masterWith({ restarts: 1 });
  status(trial, 1);
  trial.finish(0, ['start']);
  const restartOrders = [{ service: 'app', number: 7 }];
  t.deepEqual(
    scriptsAfter(trial, () => trial.promote(1, LONG_LEASE, { restartOrders })),
    ['app promote'],
  );
});

test('F2: the kill after a second stop signal does not fail the host', (t) => {
  const trial = Trial.master({ ...definition('worker', 70), onFailure: { failover: false } });
  trial.feed({ kind: 'stop' });
  trial.feed({ kind: 'stop' });
  t.is(trial.report?.state, 'stopped');
});

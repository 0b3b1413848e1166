// Tests the probation of a service that is added to a running host: its failures concern only itself until it has
// worked, and it obeys the lease like any other.
import { COMMON_ACTIONS } from '@koi/lib/base/service-action';
import { bulletinOf } from '@koi/lib/protocol/bulletin';
import { PROBATION_CHECK, type ServiceReport } from '@koi/lib/protocol/report';
import test from 'ava';
import { DECLINE_PAUSE } from '../lease/declining.ts';
import { begun, definition, killed, OPTIONS, Trial } from '../runner-core.fixture.ts';
import { DECLINES_MAX, PROVES_AFTER } from './probation.ts';

const DB = definition('db', 20);
/** It would start before db, which therefore could wait for it. */
const WEB = definition('web', 10);

const LONG_LEASE = 600_000;

const WORKS_ON_MASTER = { bulletin: bulletinOf([], [], [], ['web']) };

function webOf({ runner }: Trial): ServiceReport | undefined {
  return runner.services.find(({ name }) => name === 'web');
}

/** The scripts that a service has run since an effect, apart from status. */
function actionsOf(trial: Trial, service: string, from: number): readonly string[] {
  return begun(trial.effects.slice(from))
    .filter((script) => script.startsWith(`${service} `) && !script.endsWith(' status'))
    .map((script) => script.slice(service.length + 1));
}

function longMaster(): Trial {
  const trial = Trial.master(DB);
  trial.promote(1, LONG_LEASE);
  return trial;
}

/** Adds web, whose script for this action fails. */
function addFailing(trial: Trial, action: 'start' | 'promote'): void {
  trial.folder(DB, WEB);
  trial.finish(0, [action]);
  trial.end('web', 1);
  trial.finish();
}

/** Adds web, which works for as long as its probation asks. */
function addWorking(trial: Trial): void {
  trial.folder(DB, WEB);
  trial.finish();
  trial.pass(PROVES_AFTER);
  trial.finish();
}

function failStatus(trial: Trial): void {
  trial.folder(DB, WEB);
  trial.end('web', 1);
  trial.finish();
}

for (const action of ['start', 'promote'] as const) {
  test(`a new service whose ${action} fails leaves the master and its other services alone`, (t) => {
    const trial = longMaster();
    const from = trial.effects.length;
    addFailing(trial, action);
    t.is(trial.stateOf('web'), 'failed');
    t.is(trial.runner.state, 'master');
    t.deepEqual(actionsOf(trial, 'db', from), []);
    t.like(webOf(trial)?.checks?.[0], { name: PROBATION_CHECK, result: 'failed' });
    t.like(trial.report?.failures.at(-1), { service: 'web', action });
    t.is(trial.report?.sinceFailure, undefined);
  });
}

test('a standby whose new service has failed takes over without it', (t) => {
  const trial = Trial.standby(DB);
  addFailing(trial, 'start');
  t.is(trial.runner.state, 'standby');
  t.deepEqual(begun(trial.promote(1)), ['db promote']);
});

test('a new service is tried again without limit, and the same failure is listed once', (t) => {
  const trial = longMaster();
  addFailing(trial, 'start');
  for (let round = 0; round <= (OPTIONS.recovery.attempts ?? 0); round += 1) {
    trial.pass(OPTIONS.recovery.delay - 1);
    t.is(trial.stateOf('web'), 'failed');
    trial.pass(1);
    trial.finish(0, ['start']);
    t.deepEqual(trial.scripts, ['web start']);
    trial.end('web', 1);
    trial.finish();
  }
  t.is(trial.report?.failures.length, 1);
});

test('a new service is tried again at once if its files change, or after `recover`', (t) => {
  for (const mend of [
    (trial: Trial) => trial.folder(DB, { ...WEB, fingerprint: '2' }),
    (trial: Trial) => trial.promote(1, LONG_LEASE, { recovery: 1 }),
  ]) {
    const trial = longMaster();
    addFailing(trial, 'start');
    mend(trial);
    trial.finish();
    t.is(trial.stateOf('web'), 'promoted');
  }
});

test('a new service that ends just after its promotion has not worked', (t) => {
  const trial = longMaster();
  trial.folder(DB, WEB);
  trial.finish();
  trial.pass(PROVES_AFTER - 1);
  failStatus(trial);
  t.is(trial.runner.state, 'master');
  t.is(trial.stateOf('db'), 'promoted');
});

test('a new service that has worked on the master fails the host', (t) => {
  const trial = longMaster();
  addWorking(trial);
  t.is(webOf(trial)?.onProbation, undefined);
  failStatus(trial);
  t.is(trial.runner.state, 'failed');
  t.is(trial.stateOf('db'), 'stopped');
});

test('a new service that has worked as a standby fails the host there', (t) => {
  const trial = Trial.standby(DB);
  addWorking(trial);
  failStatus(trial);
  t.is(trial.runner.state, 'failed');
});

test('the first promotion of a new service fails the host only if it works on the master', (t) => {
  for (const [told, state] of [
    [{}, 'master'],
    [WORKS_ON_MASTER, 'failed'],
  ] as const) {
    const trial = Trial.standby(DB);
    addWorking(trial);
    trial.assign(told);
    trial.promote(1);
    trial.end('web', 1);
    trial.finish();
    t.is(trial.runner.state, state);
  }
});

test('a host is no standby while it starts a new service that works on the master', (t) => {
  const trial = Trial.standby(DB);
  trial.folder(DB, WEB);
  trial.finish(0, ['start']);
  t.is(trial.runner.state, 'standby');
  trial.assign(WORKS_ON_MASTER);
  t.not(trial.runner.state, 'standby');
  trial.finish();
  t.is(trial.runner.state, 'standby');
});

/** Lets web decline its next promotion. */
function decline(trial: Trial, declined: string): void {
  trial.finish(0, ['promote']);
  if (trial.scripts.includes('db promote')) trial.end('db');
  const { run } = trial.script('web');
  trial.feed({
    kind: 'script-ended',
    run,
    end: { kind: 'exited', code: 94 },
    reported: { declined },
  });
  trial.finish();
}

test('a new service without data that declines does not take the role from the others', (t) => {
  const trial = longMaster();
  const settings = { agent: 'virtual-ip', variables: {}, shared: [], isIdleStandby: true };
  trial.folder(DB, { ...WEB, place: { kind: 'directory', directory: '/web', settings } });
  decline(trial, 'its address is taken');
  t.like(trial.report, { state: 'master', mode: 'active' });
  t.is(trial.stateOf('db'), 'promoted');
  t.is(webOf(trial)?.failure, 'promote has declined: its address is taken');
});

test('a new database sends the role away to find its data, but not for ever', (t) => {
  const trial = longMaster();
  trial.folder(DB, WEB);
  for (let epoch = 1; epoch <= DECLINES_MAX; epoch += 1) {
    decline(trial, 'it has no data');
    t.like(trial.report, { mode: 'passive', declined: 'web: it has no data' });
    trial.assign({ target: 'standby', release: epoch });
    trial.pass(DECLINE_PAUSE);
    trial.finish();
    trial.promote(epoch + 1, LONG_LEASE);
  }
  decline(trial, 'it has no data');
  t.like(trial.report, { state: 'master', mode: 'active' });
  t.is(trial.stateOf('db'), 'promoted');
  t.is(webOf(trial)?.failure, 'promote has declined: it has no data');
  trial.folder(DB, { ...WEB, fingerprint: 'repaired' });
  decline(trial, 'another host has the data');
  t.is(trial.report?.mode, 'passive');
});

test('M10: if a first service has declined, its status decides when the host is asked again', (t) => {
  const trial = Trial.standby();
  trial.folder(WEB);
  trial.finish();
  trial.promote(1, LONG_LEASE);
  decline(trial, 'first-host is another one');
  trial.assign({ target: 'standby', release: 1 });
  trial.pass(DECLINE_PAUSE);
  trial.assign({ target: 'standby', release: 1 });
  trial.finish();
  trial.folder(WEB);
  trial.end('web', 93);
  t.is(trial.runner.state, 'live');
  trial.folder(WEB);
  trial.end('web', 91);
  t.is(trial.runner.state, 'standby');
});

test('a service that the host has at its boot is not on probation', (t) => {
  const trial = new Trial();
  trial.assign();
  addFailing(trial, 'start');
  t.is(trial.runner.state, 'failed');
});

test('the probation begins when an empty directory gets its scripts', (t) => {
  const trial = Trial.standby(DB, { ...WEB, missing: COMMON_ACTIONS, fingerprint: '' });
  failStatus(trial);
  t.is(trial.stateOf('web'), 'failed');
  t.is(trial.runner.state, 'standby');
});

test('the probation continues when koi-runner restarts', (t) => {
  const trial = longMaster();
  addFailing(trial, 'start');
  trial.restart();
  trial.promote(1, LONG_LEASE);
  addFailing(trial, 'start');
  t.is(trial.runner.state, 'master');
  t.is(trial.stateOf('db'), 'promoted');
});

test('M4: a service on probation is demoted when the lease ends, and killed if that hangs', (t) => {
  const trial = Trial.master(DB);
  trial.folder(DB, WEB);
  trial.finish();
  t.like(webOf(trial), { state: 'promoted', onProbation: true });
  trial.pass(1_600);
  trial.end('db');
  t.true(trial.scripts.includes('web demote'));
  t.deepEqual(killed(trial.pass(OPTIONS.demoteGrace - 1)), ['web']);
});

test('M2: no epoch is released while a failed service on probation may be promoted', (t) => {
  const trial = Trial.master(DB);
  trial.folder(DB, WEB);
  trial.finish(0, ['promote']);
  const from = trial.effects.length;
  for (let count = 0; count < 5 && trial.scripts.length > 0; count += 1) trial.end('web', 1);
  t.deepEqual(killed(trial.effects.slice(from)), ['web']);
  trial.assign({ release: 1 });
  trial.finish();
  t.like(trial.report, { promoted: true, released: 0 });
  const effects = trial.pass(1_600 + OPTIONS.demoteGrace);
  t.true(effects.some(({ kind }) => kind === 'fence'));
});

test('a new service that is tried again after the lease has ended is not promoted', (t) => {
  const trial = Trial.master(DB);
  addFailing(trial, 'promote');
  trial.pass(1_600);
  trial.finish();
  const from = trial.effects.length;
  trial.pass(OPTIONS.recovery.delay);
  trial.finish();
  t.deepEqual(actionsOf(trial, 'web', from), ['start']);
});

test('only the last failures keep the output of their scripts', (t) => {
  const trial = longMaster();
  for (const code of [1, 2, 3, 4]) {
    trial.folder(DB, { ...WEB, fingerprint: `${code}` });
    trial.finish(0, ['start']);
    const { run } = trial.script('web');
    const reported = { output: `line ${code}` };
    trial.feed({ kind: 'script-ended', run, end: { kind: 'exited', code }, reported });
    trial.finish();
  }
  t.deepEqual(
    trial.report?.failures.map(({ output }) => output),
    [undefined, 'line 2', 'line 3', 'line 4'],
  );
});

test('with recovery.attempts 0, the failure of a new service is forgotten only on request', (t) => {
  const trial = new Trial({ recovery: { ...OPTIONS.recovery, attempts: 0 } });
  trial.folder(DB);
  trial.promote(1, LONG_LEASE);
  trial.finish();
  addFailing(trial, 'promote');
  trial.pass(2 * OPTIONS.recovery.delay);
  t.is(trial.stateOf('web'), 'failed');
  trial.promote(1, LONG_LEASE, { recovery: 1 });
  trial.finish();
  t.is(trial.stateOf('web'), 'promoted');
});

test('F2: a new service is promoted above a failed new one only if that has no failover', (t) => {
  const stateAbove = (failover: boolean) => {
    const trial = longMaster();
    trial.folder(DB, { ...WEB, onFailure: { failover } }, definition('mail', 30));
    trial.finish(0, ['promote']);
    trial.end('web', 1);
    trial.finish();
    return trial.stateOf('mail');
  };
  t.deepEqual([stateAbove(false), stateAbove(true)], ['promoted', 'started']);
});

test('a new service that has worked on the last master is promoted only when it is ready here', (t) => {
  const trial = Trial.standby(DB);
  addFailing(trial, 'start');
  trial.promote(1, LONG_LEASE, WORKS_ON_MASTER);
  trial.finish();
  trial.pass(OPTIONS.recovery.delay);
  trial.finish(93);
  t.deepEqual([trial.stateOf('db'), trial.stateOf('web')], ['promoted', 'started']);
  trial.feed({ kind: 'status-wanted', service: 'web' });
  t.deepEqual(begun(trial.end('web', 91)), ['web promote']);
});

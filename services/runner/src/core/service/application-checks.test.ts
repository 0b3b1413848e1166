// Tests when the checks of an application run, and what follows from their results (K2, K3).
import test from 'ava';
import type { ServiceDefinition } from '../facts/service-definition.ts';
import { begun, definition, reports, Trial } from '../runner-core.fixture.ts';
import { HostDatabases } from './host-databases.ts';

const CHECK = { url: 'http://localhost/' };
const DATABASE: ServiceDefinition = { ...definition('db', 10), inSuspension: 'frozen' };
const APP = {
  ...definition('app', 20),
  status: { every: 1_000, master: CHECK },
  onFailure: { restarts: 1 },
};
const LEASE = 3_600_000;

const appOf = (trial: Trial) => trial.runner.services.find(({ name }) => name === 'app');
const checksOf = (trial: Trial) => trial.effects.filter((one) => one.kind === 'check');
const hasStopped = (trial: Trial) => begun(trial.effects).includes('app stop');

/** Lets time pass. All checks end with `problem`, and all scripts succeed, except those of the service `hanging`. */
function answer(trial: Trial, problem: string, seconds: number, hanging = ''): void {
  for (let step = 0; step < 2 * seconds; step += 1) {
    trial.feed({ kind: 'check-ended', run: checksOf(trial).at(-1)?.run ?? 0, problem });
    trial.pass(500);
    for (const { service } of trial.running.values()) if (service !== hanging) trial.end(service);
  }
}

function promoted(app: ServiceDefinition = APP, ...others: readonly ServiceDefinition[]): Trial {
  const trial = Trial.master(DATABASE, app, ...others);
  trial.promote(1, LEASE);
  return trial;
}

function serving(app?: ServiceDefinition): Trial {
  const trial = promoted(app);
  answer(trial, '', 2);
  return trial;
}

test('K2: the promotion and its measured time end with the first pass, and only applications wait', (t) => {
  const address = { ...definition('address', 30), inSuspension: 'needless' } as const;
  const trial = promoted(APP, address, definition('worker', 40));
  answer(trial, 'refused', 60);
  t.like(appOf(trial), { state: 'promoting', checks: [{ untried: true, text: 'refused' }] });
  t.deepEqual([trial.stateOf('address'), trial.stateOf('worker')], ['promoted', 'started']);
  answer(trial, '', 12);
  t.is(trial.stateOf('worker'), 'promoted');
  t.like(trial.runner.serviceViews[1], { checks: [{ name: 'status-master', result: 'passed' }] });
  const times = reports(trial.effects).flatMap(({ scriptTimes = [] }) => scriptTimes);
  const promotion = times.findLast((one) => one.service === 'app' && one.action === 'promote');
  t.true((promotion?.total ?? 0) >= 60_000);
});

test('K2: a start that never passes fails after promote.timeout', (t) => {
  const trial = promoted({ ...APP, timeouts: { promote: 5_000 } });
  answer(trial, 'refused', 9);
  t.true(hasStopped(trial));
  t.regex(appOf(trial)?.checks?.[0]?.text ?? '', /refused .*promote.timeout/);
});

const USUAL = { promotionTimes: [{ service: 'app', longest: 2_000 }] };

/** Returns after how many seconds a failing check has caused the next stop, or 0 if three minutes have not. */
function secondsUntilStop(trial: Trial): number {
  const stops = () => begun(trial.effects).filter((one) => one === 'app stop').length;
  const before = stops();
  for (let seconds = 1; seconds <= 180; seconds += 1) {
    answer(trial, 'refused', 1);
    if (stops() > before) return seconds;
  }
  return 0;
}

function switchedTo(app: ServiceDefinition, times = USUAL): Trial {
  const trial = Trial.standby(DATABASE, app);
  trial.promote(1, LEASE, times);
  return trial;
}

const inTens = (seconds: number) => 10 * Math.floor(seconds / 10);

test('K2: a planned switchover waits for five times the usual time, within limits', (t) => {
  const waitAfter = (longest: number) =>
    inTens(secondsUntilStop(switchedTo(APP, { promotionTimes: [{ service: 'app', longest }] })));
  t.deepEqual([2_000, 10_000, 60_000].map(waitAfter), [20, 50, 120]);
});

test('K2: an optional service gets the short wait only at its first attempt', (t) => {
  const trial = switchedTo({ ...APP, onFailure: { failover: false } });
  t.deepEqual([secondsUntilStop(trial), secondsUntilStop(trial)].map(inTens), [20, 120]);
});

test('K2: the full time applies to a set timeout, and to another version', (t) => {
  t.is(inTens(secondsUntilStop(switchedTo({ ...APP, timeouts: { promote: 60_000 } }))), 60);
  const upgraded = switchedTo(APP);
  const checks = { master: [], standby: [], surveyedAt: 0, differsFromPredecessor: true } as const;
  upgraded.feed({ kind: 'compared', service: 'app', checks });
  t.is(inTens(secondsUntilStop(upgraded)), 120);
});

test('K2: after a switchover that was too slow, the next one has the full time', (t) => {
  const trial = switchedTo({ ...APP, onFailure: undefined });
  answer(trial, 'refused', 30);
  trial.assign({ target: 'standby', release: 1, master: 'b' });
  trial.finish();
  trial.promote(2, LEASE, USUAL);
  answer(trial, 'refused', 100);
  t.is(trial.stateOf('app'), 'promoting');
});

test('K2, K7: after a boot the first start has the full time, and restarts after failures do not', (t) => {
  const trial = new Trial({ pastTimes: [{ service: 'app', promotionTimes: [2_000] }] });
  trial.folder(DATABASE, { ...APP, onFailure: { restarts: 2 } });
  trial.assign();
  trial.finish();
  trial.promote(1, LEASE);
  t.deepEqual(
    [1, 2, 3].map(() => inTens(secondsUntilStop(trial))),
    [120, 20, 0],
  );
  answer(trial, '', 2);
  t.is(
    trial.stateOf('app'),
    'promoted',
    'the last attempt is not stopped without a healthy standby',
  );
});

test('K2: a restart on request has the full time, since it may follow an upgrade', (t) => {
  const trial = serving({ ...APP, onFailure: { restarts: 2 } });
  trial.promote(1, LEASE, { ...USUAL, restartOrders: [{ service: 'app', number: 1 }] });
  answer(trial, 'refused', 3);
  t.deepEqual(
    [1, 2].map(() => inTens(secondsUntilStop(trial) + 3)),
    [120, 20],
  );
});

test('K2: fall applies, and the restart is reported until the check passes', (t) => {
  const trial = serving({ ...APP, status: { ...APP.status, fall: 3 } });
  answer(trial, '500', 2);
  t.is(appOf(trial)?.checks, undefined);
  answer(trial, '500', 20);
  t.like(appOf(trial), { state: 'promoting', restarts: 1, checks: [{ name: 'keeps-running' }] });
  answer(trial, '', 2);
  t.like(appOf(trial), { state: 'promoted', checks: undefined });
});

test('K2: without a healthy standby the host stays master, and the error outlasts koi-runner', (t) => {
  const trial = serving({ ...APP, onFailure: undefined });
  answer(trial, '500', 10);
  trial.restart();
  t.false(hasStopped(trial));
  t.like(appOf(trial)?.checks, [{ text: '500', prevents: 'serving', untried: undefined }]);
});

test('K2: a failure does not count while the database is silent, or does not serve', (t) => {
  const trial = serving();
  answer(trial, '500', 10, 'db');
  const checks = [{ name: 'disk', result: 'failed', text: '', prevents: 'serving' }] as const;
  const reported = { health: { checks, lags: [], progress: undefined } };
  trial.feed({
    kind: 'script-ended',
    run: trial.script('db').run,
    end: { kind: 'exited', code: 90 },
    reported,
  });
  answer(trial, '500', 130, 'db');
  t.false(hasStopped(trial));
});

/** Returns a serving application, and a function that sets the master of another group with a database. */
function besideDatabaseGroup() {
  const [trial, other] = [serving(), Trial.standby(definition('db'))];
  other.feed({ kind: 'status-wanted', service: 'db' });
  const end = { kind: 'exited', code: 91 } as const;
  other.feed({ kind: 'script-ended', run: other.script('db').run, end, reported: { data: '1' } });
  const host = new HostDatabases({ masterLease: 1_600, demoteGrace: 1_000 });
  const feed = other.feed.bind(other);
  host.note((input) => trial.feed(input), trial.runner.databases);
  const setMaster = (master: string | undefined, release: number) => {
    other.assign({ master, release });
    host.note(feed, other.runner.databases);
  };
  setMaster('b', 0);
  answer(trial, '', 3);
  return { trial, setMaster };
}

test('K2: a failure does not count while the database of another group is away, even if that shows late', (t) => {
  const { trial, setMaster } = besideDatabaseGroup();
  answer(trial, '500', 4);
  setMaster(undefined, 0);
  answer(trial, '500', 300);
  setMaster('c', 1);
  answer(trial, '500', 100);
  t.false(hasStopped(trial));
  answer(trial, '500', 30);
  t.true(hasStopped(trial));
});

test('K2: next to a working database of another group, a failure counts after a few seconds', (t) => {
  const { trial } = besideDatabaseGroup();
  answer(trial, '500', 9);
  t.true(hasStopped(trial));
});

test('K2: a restart by hand gets the time of a start, but only once', (t) => {
  const trial = serving();
  for (const isLate of [false, true]) {
    trial.feed({ kind: 'status-wanted', service: 'app' });
    answer(trial, 'refused', 65);
    t.is(hasStopped(trial), isLate);
  }
});

test('K2: an answer that is temporary is reported, and gets the time of a start', (t) => {
  const trial = serving();
  const beUnavailable = (seconds: number) => {
    for (let step = 0; step < 2 * seconds; step += 1) {
      const run = checksOf(trial).at(-1)?.run ?? 0;
      trial.feed({ kind: 'check-ended', run, problem: '503', isTemporary: true });
      trial.pass(500);
      for (const { service } of trial.running.values()) trial.end(service);
    }
  };
  beUnavailable(110);
  t.like(appOf(trial), { state: 'promoted', checks: [{ text: '503', prevents: 'serving' }] });
  answer(trial, '', 3);
  beUnavailable(110);
  t.false(hasStopped(trial));
  beUnavailable(15);
  t.true(hasStopped(trial));
});

test('K2: an error after the end of a temporary answer counts at once', (t) => {
  const trial = serving();
  const run = checksOf(trial).at(-1)?.run ?? 0;
  trial.feed({ kind: 'check-ended', run, problem: '503', isTemporary: true });
  answer(trial, '', 3);
  answer(trial, '500', 4);
  t.true(hasStopped(trial));
});

test('K2: a check that is added or changed stops nothing until it has passed', (t) => {
  for (const status of [{}, { master: { url: 'http://localhost/old' } }]) {
    const trial = serving({ ...APP, status });
    trial.folder(DATABASE, { ...APP, fingerprint: '2' });
    answer(trial, '404', 130);
    t.like(appOf(trial), { state: 'promoted', restarts: undefined, checks: [{ text: '404' }] });
    answer(trial, '', 2);
    answer(trial, '500', 4);
    t.true(hasStopped(trial));
  }
});

test('K2: a hanging check delays no demotion', (t) => {
  const effects = Trial.master(APP).pass(1_700);
  t.true(effects.some(({ kind }) => kind === 'cancel-check'));
  t.true(effects.some(({ kind }) => kind === 'cut-short') || begun(effects).includes('app demote'));
});

test('K2: no check runs in maintenance', (t) => {
  const trial = serving();
  trial.promote(1, LEASE, { maintenance: { on: true, change: 1 } });
  const before = checksOf(trial).length;
  answer(trial, '500', 10);
  t.deepEqual([checksOf(trial).length, appOf(trial)?.checks], [before, undefined]);
});

test('K3: a failing standby is reported, and is still promoted', (t) => {
  const trial = Trial.standby({ ...APP, status: { standby: CHECK } });
  t.like(appOf(trial)?.checks, [{ untried: true }]);
  answer(trial, 'syntax error', 1);
  t.like(appOf(trial), {
    promotable: true,
    checks: [{ text: 'syntax error', prevents: 'serving' }],
  });
  trial.promote(1);
  trial.finish();
  t.like(appOf(trial), { state: 'promoted', checks: undefined });
});

test("a failure has the script's last line, without a password", (t) => {
  const trial = serving();
  trial.feed({ kind: 'status-wanted', service: 'app' });
  const reported = { output: 'starting\nno answer from redis://me:secret@db' };
  trial.feed({
    kind: 'script-ended',
    run: trial.script('app').run,
    end: { kind: 'exited', code: 1 },
    reported,
  });
  const text = 'status exited with code 1: no answer from redis://me:***@db';
  t.is(appOf(trial)?.failure, text);
  t.true(appOf(trial)?.checks?.[0]?.text.endsWith(text));
});

const COMPARED_APP = { ...APP, same: { packages: ['app'], paths: [] } };

/** Moves the role away, and returns the text of the standby's check `status-master`, or ''. */
function failureAsStandby(trial: Trial): string {
  trial.assign({ target: 'standby', release: 1, master: 'b' });
  trial.finish();
  return appOf(trial)?.checks?.find(({ name }) => name === 'status-master')?.text ?? '';
}

test('K2: a standby remembers a check that was failing when the role moved away, until recover', (t) => {
  const trial = promoted();
  answer(trial, '404', 4);
  t.regex(failureAsStandby(trial), /^it failed while this host was master: 404/);
  trial.pass(3_600_000);
  trial.restart();
  t.not(failureAsStandby(trial), '');
  trial.assign({ target: 'standby', release: 1, master: 'b', recovery: 1 });
  t.is(failureAsStandby(trial), '');
});

test('K2: it does not remember the first moment of a start, or a failure that has ended', (t) => {
  const brief = promoted();
  answer(brief, 'refused', 1);
  t.is(failureAsStandby(brief), '');
  const ended = promoted();
  answer(ended, 'refused', 10);
  answer(ended, '', 2);
  t.is(failureAsStandby(ended), '');
});

test('K2: only a change of its packages or paths after the failure counts as a repair', (t) => {
  const trial = promoted(COMPARED_APP);
  const survey = (digest: string, begunAt = trial.now) =>
    trial.feed({ kind: 'surveyed', scope: 'app', begunAt, digest });
  const before = trial.now;
  survey('good');
  answer(trial, '404', 4);
  failureAsStandby(trial);
  survey('good', before);
  survey('broken');
  survey('broken');
  t.not(failureAsStandby(trial), '');
  survey('repaired');
  t.is(failureAsStandby(trial), '');
});

test('K2: comparing other packages or paths is no repair, but a later change in them is', (t) => {
  const trial = promoted(COMPARED_APP);
  const survey = (scope: string, digest: string) =>
    trial.feed({ kind: 'surveyed', begunAt: trial.now, scope, digest });
  answer(trial, '404', 4);
  failureAsStandby(trial);
  survey('app', 'broken');
  survey('app and library', 'broken, with the library');
  t.not(failureAsStandby(trial), '');
  survey('app and library', 'repaired');
  t.is(failureAsStandby(trial), '');
});

test("K2, F4: a change in the service's own files leaves its failure as master", (t) => {
  const checked = promoted();
  answer(checked, '404', 4);
  failureAsStandby(checked);
  checked.folder(DATABASE, { ...APP, fingerprint: '2' });
  t.regex(failureAsStandby(checked), /404/);
  const app = { ...definition('app', 20), onFailure: { failover: false } };
  const optional = promoted(app);
  optional.feed({ kind: 'status-wanted', service: 'app' });
  optional.end('app', 1);
  optional.finish();
  failureAsStandby(optional);
  optional.folder(DATABASE, { ...app, fingerprint: '2' });
  optional.finish();
  t.like(appOf(optional), { checks: [{ name: 'keeps-running', result: 'failed' }] });
});

test('K2: the failure outlasts a boot only if koi would notice a repair', (t) => {
  const failuresOf = (app: ServiceDefinition) => {
    const trial = promoted(app);
    answer(trial, '404', 4);
    failureAsStandby(trial);
    trial.feed({ kind: 'surveyed', scope: 'app', begunAt: trial.now, digest: 'broken' });
    return trial.runner.lastingFailures;
  };
  t.deepEqual(failuresOf(APP), []);
  t.deepEqual(failuresOf({ ...APP, same: { packages: [], paths: [], units: ['a.service'] } }), []);
  const booted = Trial.standby(DATABASE, COMPARED_APP);
  booted.feed({ kind: 'past-failures', failures: failuresOf(COMPARED_APP) });
  t.regex(failureAsStandby(booted), /404/);
  booted.feed({ kind: 'surveyed', scope: 'app', begunAt: booted.now, digest: 'repaired' });
  t.is(failureAsStandby(booted), '');
});

test('F4: the failure of a former master outlasts a boot like that of its check', (t) => {
  const plain = { ...definition('app', 20), onFailure: { failover: false } };
  const compared = { ...plain, same: COMPARED_APP.same };
  const survey = (trial: Trial, digest: string) =>
    trial.feed({ kind: 'surveyed', scope: 'app', begunAt: trial.now, digest });
  const failuresOf = (app: ServiceDefinition) => {
    const trial = promoted(app);
    trial.feed({ kind: 'status-wanted', service: 'app' });
    trial.end('app', 1);
    trial.finish();
    failureAsStandby(trial);
    survey(trial, 'broken');
    return trial.runner.lastingFailures;
  };
  t.deepEqual(failuresOf(plain), []);
  const repairs = [
    (trial: Trial) => survey(trial, 'repaired'),
    (trial: Trial) => trial.assign({ target: 'standby', release: 1, master: 'b', recovery: 1 }),
    (trial: Trial) => trial.promote(2, LEASE),
  ];
  for (const repair of repairs) {
    const booted = Trial.standby(DATABASE, compared);
    booted.feed({ kind: 'past-failures', failures: failuresOf(compared) });
    survey(booted, 'broken');
    booted.restart();
    booted.finish();
    const found = appOf(booted)?.checks?.find(({ name }) => name === 'keeps-running');
    t.regex(found?.text ?? '', /^it failed while this host was master: status exited/);
    repair(booted);
    booted.finish();
    t.deepEqual(booted.runner.lastingFailures, []);
  }
});

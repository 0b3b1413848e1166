// Tests what the failure of another service, or its slowness, does to a database (F5, F6, F8).
import type { Bulletin } from '@koi/lib/protocol/bulletin';
import test from 'ava';
import type { ScriptReport } from '../facts/input.ts';
import type { ServiceDefinition } from '../facts/service-definition.ts';
import { SURVIVORS_TIME } from '../kill-survivors.ts';
import { definition, killed, Trial } from '../runner-core.fixture.ts';
import { APPLICATIONS_TIME } from './failed-database.ts';
import { REJOINS_WITHIN } from './held-failures.ts';

const DATABASE: ServiceDefinition = { ...definition('db', 50), inSuspension: 'frozen' };
const REDIS: ServiceDefinition = { ...definition('redis', 40), inSuspension: 'demoted' };
const APPLICATION = definition('app', 70);
const MOUNT = definition('mount', 10);

function masterOf(...services: readonly ServiceDefinition[]): Trial {
  const trial = new Trial({ suspendFor: 60_000 });
  trial.folder(...services);
  trial.promote(1, 1_600, { resumableFrom: 1 });
  trial.finish();
  return trial;
}

function end(trial: Trial, service: string, code: number, reported: ScriptReport = {}): void {
  const { run } = trial.script(service);
  trial.feed({ kind: 'script-ended', run, end: { kind: 'exited', code }, reported });
}

function status(trial: Trial, service: string, code: number, reported?: ScriptReport): void {
  trial.feed({ kind: 'status-wanted', service });
  end(trial, service, code, reported);
}

const databaseOf = (trial: Trial) => trial.runner.services.find(({ name }) => name === 'db');

for (const [failed, reason] of [
  ['app', 'shutdown'],
  ['mount', 'failure'],
] as const) {
  test(`F5: after a failure of ${failed}, the database goes down as for a ${reason}`, (t) => {
    const trial = masterOf(MOUNT, DATABASE, APPLICATION);
    status(trial, failed, 1);
    trial.finish();
    const reasons = trial.effects.flatMap((one) =>
      one.kind === 'run' && one.service === 'db' ? (one.environment.reason ?? []) : [],
    );
    t.deepEqual(reasons, [reason, reason]);
  });
}

/** A new master whose other service fails. `source` had the last data at the election. */
function failAfterElection(source: string, other = APPLICATION): Trial {
  const trial = masterOf(DATABASE, other);
  const needed = { data: '1.5', host: source };
  const set = { service: 'db', number: 1, members: ['a', 'b'], next: [], needed, end: undefined };
  const bulletin: Bulletin = {
    number: 1,
    members: [],
    values: [],
    proven: [],
    inSync: [{ ...set, commits: 'available' }],
  };
  trial.promote(1, 2 * REJOINS_WITHIN, { bulletin });
  trial.finish();
  status(trial, other.name, 1);
  trial.finish();
  return trial;
}

test('F5: a new master fails only when the last one follows it', (t) => {
  const trial = failAfterElection('b');
  t.deepEqual([trial.runner.state, trial.stateOf('db')], ['master', 'promoted']);
  status(trial, 'db', 90, { replication: { commits: 'available', replicas: ['b'] } });
  t.is(trial.runner.state, 'failed');
});

test('F5: it waits for a limited time, and not for a dead master', (t) => {
  const trial = failAfterElection('b');
  trial.pass(REJOINS_WITHIN);
  t.is(trial.runner.state, 'failed');
  t.is(failAfterElection('a').runner.state, 'failed');
});

test('F5: a new master fails at once if its database may need the failed service', (t) => {
  t.is(failAfterElection('b', MOUNT).runner.state, 'failed');
  t.is(failAfterElection('b', APPLICATION).runner.state, 'master');
});

test('F6: a primary freezes at once, and stays suspended if the application is killed', (t) => {
  const trial = masterOf(DATABASE, APPLICATION);
  trial.pass(1_600);
  t.deepEqual(trial.scripts, ['db demote', 'app demote']);
  end(trial, 'db', 0, { isSuspended: true });
  t.deepEqual(killed(trial.pass(700)), ['app']);
  trial.endAs('app', { kind: 'signalled', signal: 'SIGKILL' });
  trial.feed({ kind: 'killed', service: 'app' });
  trial.finish();
  t.is(trial.stateOf('app'), 'started');
  t.true(databaseOf(trial)?.suspended);
});

test('F6: a primary is suspended next to Redis, until that server ends', (t) => {
  const trial = masterOf(REDIS, DATABASE);
  status(trial, 'redis', 90, { data: '1.7' });
  trial.pass(1_600);
  t.is(trial.script('db').environment.suspendFor, 60_000);
  end(trial, 'db', 0, { isSuspended: true });
  trial.finish();
  t.true(databaseOf(trial)?.suspended);
  status(trial, 'redis', 92);
  t.true(trial.scripts.includes('db demote'));
});

test('F6: Redis waits for no application, unless it may need a mount', (t) => {
  const isDemotedAtOnce = (...others: ServiceDefinition[]) => {
    const trial = masterOf(REDIS, APPLICATION, ...others);
    trial.pass(1_600);
    return trial.scripts.includes('redis demote');
  };
  t.true(isDemotedAtOnce(DATABASE));
  t.true(isDemotedAtOnce());
  t.false(isDemotedAtOnce({ ...DATABASE, priority: 5 }, MOUNT));
});

test('F6: nor does the address wait', (t) => {
  const address: ServiceDefinition = { ...definition('address', 60), inSuspension: 'needless' };
  const trial = masterOf(DATABASE, address, APPLICATION);
  trial.pass(1_600);
  t.true(trial.scripts.includes('address demote'));
});

test('F6: a database reports beforehand why it would not be suspended', (t) => {
  const why = (...services: ServiceDefinition[]) => databaseOf(masterOf(...services))?.noSuspension;
  t.is(why(REDIS, DATABASE, APPLICATION), undefined);
  t.regex(why(MOUNT, DATABASE) ?? '', /may need mount/);
  t.regex(why({ ...DATABASE, inSuspension: 'replaced' }) ?? '', /replaces/);
});

/** A master with a long lease, whose database has reported data. */
function primaryWith(...others: readonly ServiceDefinition[]): Trial {
  const trial = masterOf(DATABASE, ...others);
  trial.promote(1, 9_000);
  status(trial, 'db', 90, { data: '1.5' });
  return trial;
}

test('F8: after a crash of the database, a slow application is killed, but not its mount', (t) => {
  const trial = primaryWith(MOUNT, APPLICATION);
  status(trial, 'db', 1);
  t.like(trial.script('app').environment, { time: APPLICATIONS_TIME, isHurried: true });
  trial.finish(0, ['demote']);
  t.deepEqual(killed(trial.pass(APPLICATIONS_TIME - 1)), []);
  t.deepEqual(killed(trial.pass(1)), ['app']);
  trial.endAs('app', { kind: 'signalled', signal: 'SIGKILL' });
  trial.feed({ kind: 'killed', service: 'app' });
  t.deepEqual(killed(trial.pass(5_000)), [], 'its stop may release what no kill does');
  t.deepEqual(trial.scripts, ['app stop']);
  trial.finish(0, ['failed']);
  t.false(trial.runner.promoted);
});

test('F8: a master gives up its lease if an application survives that kill', (t) => {
  const trial = primaryWith(APPLICATION);
  status(trial, 'db', 1);
  trial.finish(0, ['demote']);
  t.deepEqual(killed(trial.pass(APPLICATIONS_TIME)), ['app']);
  trial.pass(SURVIVORS_TIME - 1);
  t.false(trial.report?.leaseEnded);
  trial.pass(1);
  t.true(trial.report?.leaseEnded);
});

test('F8: the failover does not wait for the stop of a demoted application', (t) => {
  const trial = primaryWith(APPLICATION);
  status(trial, 'db', 1);
  for (const service of ['app', 'db', 'db']) trial.end(service);
  t.false(trial.runner.promoted);
  t.deepEqual(killed(trial.pass(5_000)), []);
  t.deepEqual(trial.scripts, ['app stop']);
});

test('F8: the crash is noticed although the application has failed first', (t) => {
  const trial = primaryWith(APPLICATION);
  status(trial, 'app', 1);
  t.deepEqual(killed(trial.pass(3_000)), []);
  trial.feed({ kind: 'status-wanted', service: 'db' });
  t.is(trial.script('db').environment.state, 'master');
  trial.end('db', 1);
  t.deepEqual(killed(trial.pass(APPLICATIONS_TIME)), ['app']);
});

test('F8: a switchover gives the application its time', (t) => {
  const trial = primaryWith(APPLICATION);
  trial.promote(1, 9_000, { target: 'standby' });
  t.is(trial.script('app').environment.time, 30_000);
  t.deepEqual(killed(trial.pass(8_000)), []);
});

// Tests the observer with answers that real servers have given. In all scenes a is the primary, and b and c are its
// standbys. To record them again, run `npm run record -- postgresql` with each version in KOI_TEST_POSTGRESQL.

import { appendFileSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import anyTest, { type ExecutionContext } from 'ava';
import type { Invocation } from '../core/facts/invocation.ts';
import { moveAfter, ON_A, ON_B, standby } from '../core/synchronous/snapshots.fixture.ts';
import { within } from '../io/waiting.ts';
import type { PostgresSnapshot } from './core/situation.ts';
import { PostgresObserver } from './observer.ts';
import { PostgresProbes } from './probes.ts';
import { recordedHost, type Scene } from './recorded-host.fixture.ts';
import { PID_FILE } from './server/postmaster.ts';
import { dueChores } from './steps/chores.ts';

const VERSIONS = [15, 18];

const value = '42 1 1 sync =';
const A: Invocation = { ...ON_A, epoch: 1, value };
const B: Invocation = {
  ...ON_B,
  epoch: 1,
  value,
  master: { name: 'a', address: '192.0.2.1', epoch: 1 },
};

/** A recorded answer comes before any timer, so this only limits the wait for a silence. */
const timeout = 20;

function test(title: string, run: (t: ExecutionContext, version: number) => Promise<void>): void {
  for (const version of VERSIONS)
    anyTest.serial(`PostgreSQL ${version}: ${title}`, (t) => run(t, version));
}

async function observe(t: ExecutionContext, scene: Scene, invocation: Invocation) {
  const { observer } = await recordedHost(t, scene, invocation);
  return (await observer.observe(timeout, true)).snapshot;
}

function primaryIn({ server }: PostgresSnapshot) {
  if (server.kind !== 'primary') throw new Error(`the server is ${server.kind}`);
  return server;
}

function standbyIn({ server }: PostgresSnapshot) {
  if (server.kind !== 'standby') throw new Error(`the server is ${server.kind}`);
  return server;
}

/** A line for each check that has not passed. */
function complaintsIn({ checks }: PostgresSnapshot): string {
  const unpassed = checks.filter(({ result }) => result !== 'passed');
  return unpassed.map(({ name, result, text }) => `${name} ${result}: ${text}`).join('\n');
}

test('a healthy primary has its followers, and nothing is due', async (t, version) => {
  const snapshot = await observe(t, { version, name: 'healthy' }, A);
  const { followers, impostors, position, complete, pending } = primaryIn(snapshot);
  t.like(followers, [
    { host: 'b', isStreaming: true, isPaused: false },
    { host: 'c', isStreaming: true, isPaused: false },
  ]);
  t.true(followers.every(({ replayed }) => replayed > 0n && replayed <= complete));
  t.true(complete <= position.offset);
  t.deepEqual([impostors, pending, snapshot.chores, complaintsIn(snapshot)], [[], [], [], '']);
  t.like(snapshot, { isStartedByKoi: true, data: { wereWritable: true, history: 1 } });
});

test('a new agent takes no synchronous standbys for granted', async (t, version) => {
  const { instance, observer } = await recordedHost(t, { version, name: 'healthy' }, A);
  const synchronousStandbys = async () =>
    primaryIn((await observer.observe(timeout, true)).snapshot).synchronousStandbys;
  const server = instance.postmaster?.id ?? 0;
  t.is(await synchronousStandbys(), undefined);
  instance.standbyNames.noteProved({ server, names: 'ANY 1 ("b", "c")' });
  t.deepEqual(await synchronousStandbys(), { needed: 1, hosts: ['b', 'c'] });
  instance.run.write('confirmers.conf', '');
  t.is(await synchronousStandbys(), undefined);
});

test('the agent looks at once when its server notes a new state', async (t, version) => {
  const { instance, observer, woken } = await recordedHost(t, { version, name: 'healthy' }, B);
  await observer.observe(timeout, true);
  appendFileSync(instance.inData(PID_FILE), '\n');
  await t.notThrowsAsync(within(20_000, woken));
});

test('a healthy standby receives from its source, and nothing is due', async (t, version) => {
  const snapshot = await observe(t, { version, name: 'healthy', peers: ['a'] }, B);
  t.like(standbyIn(snapshot), {
    isReceiving: true,
    isSealed: false,
    isPaused: false,
    archive: 'none',
  });
  t.deepEqual([snapshot.source, snapshot.chores], [{ host: 'a', epoch: 1 }, []]);
  t.is(complaintsIn(snapshot), '');
  t.false(snapshot.data.wereWritable);
  t.is(snapshot.data.identity, (await observe(t, { version, name: 'healthy' }, A)).data.identity);
});

test("a foreign client with a host's name is no follower", async (t, version) => {
  const { followers, impostors } = primaryIn(await observe(t, { version, name: 'impostor' }, A));
  t.deepEqual([followers.map(({ host }) => host), impostors], [['b', 'c'], ['b']]);
});

test('a paused replay shows on the standby, and on the primary after a login', async (t, version) => {
  const scene = { version, name: 'paused' };
  const standby = standbyIn(await observe(t, scene, B));
  t.like(standby, { isPaused: true, isReceiving: true, lackingSetting: undefined });
  t.true(standby.replayed < standby.position.offset);
  const pausedFor = async (peers: readonly string[]) =>
    primaryIn(await observe(t, { ...scene, peers }, A)).followers.map(({ isPaused }) => isPaused);
  t.deepEqual(await pausedFor([]), [false, false]);
  t.deepEqual(await pausedFor(['b']), [true, false]);
});

test('a sealed standby follows nobody, and has replayed all', async (t, version) => {
  const snapshot = await observe(t, { version, name: 'sealed' }, { ...B, isSealing: true });
  t.like(standbyIn(snapshot), { isSealed: true, hasReplayedAll: true, isReceiving: false });
  t.is(snapshot.source, undefined);
});

test('a mistake in the configuration is named with its line', async (t, version) => {
  const complaints = async (name: string) => complaintsIn(await observe(t, { version, name }, B));
  t.regex(
    await complaints('unknown setting'),
    /^configuration-loads failed: .*postgresql\.conf:4: wal_keep_segments: .* ignores every reload.*$/,
  );
  t.regex(
    await complaints('syntax error'),
    /^configuration-loads failed: .*postgresql\.conf:4: syntax error.*$/,
  );
  t.regex(
    await complaints('wrong value'),
    /^configuration-starts warning: .*postgresql\.conf:4: work_mem: .* will not start again.*$/,
  );
});

test('a setting that waits for a restart is no mistake', async (t, version) => {
  const snapshot = await observe(t, { version, name: 'pending setting' }, B);
  t.deepEqual([standbyIn(snapshot).pending, complaintsIn(snapshot)], [['shared_buffers'], '']);
});

test('settings that give up a promise for some clients are reported', async (t, version) => {
  t.regex(
    complaintsIn(await observe(t, { version, name: 'weak settings' }, B)),
    /^all-commits-wait failed: the role batch has a synchronous_commit .*\nallows-writes warning: .*$/,
  );
});

test('a primary that locks or refuses koi out is silent, and serves others', async (t, version) => {
  const locked = await observe(t, { version, name: 'locked' }, A);
  t.like(locked.server, { kind: 'silent', servesOthers: true, why: 'no answer within 20 ms' });
  const refusing = await observe(t, { version, name: 'refusing' }, A);
  t.like(refusing.server, { kind: 'silent', servesOthers: true });
  t.like([locked.data, refusing.data], [{ wereWritable: true }, { wereWritable: true }]);
});

test('a standby without a socket is only starting, unless that takes long', async (t, version) => {
  const { instance, observer } = await recordedHost(t, { version, name: 'sealed' }, B);
  writeFileSync(instance.inData(PID_FILE), `${instance.postmaster?.id}${'\n'.repeat(7)}starting\n`);
  instance.local.ask = () => Promise.reject(new Error('connect ENOENT'));
  const checkNow = async () => {
    const { server } = (await observer.observe(timeout, false)).snapshot;
    const move = moveAfter({ ...standby(), server }, ON_B);
    return move.kind === 'end' && move.reports?.checks?.find(({ name }) => name === 'answers');
  };
  t.like(await checkNow(), { result: 'failed', untried: true, text: 'the server is starting' });
  utimesSync(instance.run.pathOf('up'), 0, 0);
  t.like(await checkNow(), { result: 'failed', untried: undefined });
});

test('consistent data do not turn to the archive before they follow a master', async (t, version) => {
  const isDue = async (name: string, isConsistent: boolean, invocation = B) => {
    const { instance } = await recordedHost(t, { version, name }, invocation);
    utimesSync(instance.run.pathOf('up'), 0, 0);
    const facts = {
      serverStatus: undefined,
      details: undefined,
      reachesMaster: false,
      isConsistent,
    };
    return (await dueChores(instance, facts)).has('uses-the-archive');
  };
  t.true(await isDue('sealed', false));
  t.false(await isDue('sealed', true));
  t.true(await isDue('healthy', true));
  t.false(await isDue('healthy', true, { ...B, master: { name: 'c', address: '', epoch: 2 } }));
});

test('a passfile that cannot be reached fails its check, and not the look', async (t, version) => {
  const { instance } = await recordedHost(t, { version, name: 'sealed' }, { ...B, value: '' });
  const { passfile } = instance.settings;
  // Unlike a closed directory, a loop of links also stops root.
  rmSync(passfile);
  symlinkSync(passfile, passfile);
  const observer = new PostgresObserver(instance, new PostgresProbes(instance));
  const { snapshot } = await observer.observe(timeout, true);
  t.regex(complaintsIn(snapshot), /^passfile failed: postgres cannot read /m);
});

test('a primary whose slots cannot be read must not step down', async (t, version) => {
  const { instance, observer } = await recordedHost(t, { version, name: 'healthy' }, A);
  const { facts } = await observer.observe(timeout, true);
  instance.local.ask = () => Promise.reject(new Error('too slow'));
  const probes = new PostgresProbes(instance);
  await probes.refresh(facts, [], []);
  await probes.searchAgain([], 5_000);
  const check = probes.checks.find(({ prevents }) => prevents === 'step-down');
  t.regex(check?.text ?? '', /^koi cannot look for logical slots: too slow/);
});

test('a promotion by hand shows where the data have left the history', async (t, version) => {
  const { data, server } = await observe(t, { version, name: 'promoted by hand' }, B);
  t.is(server.kind, 'primary');
  t.like(data, { mark: { role: 'standby' }, wereWritable: true, history: 2, fork: { history: 1 } });
});

test('only a primary that has shut down in order has an end', async (t, version) => {
  const down = await observe(t, { version, name: 'shut down' }, A);
  t.like(down, { server: { kind: 'stopped' }, data: { wereWritable: true, end: { history: 1 } } });
  const killed = await observe(t, { version, name: 'killed' }, B);
  t.like(killed, { server: { kind: 'stopped' }, data: { wereWritable: true, end: undefined } });
});

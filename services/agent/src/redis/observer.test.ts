// Tests what a status makes of the answers of real Redis servers. test/databases/recorders/redis-recorder.ts has
// recorded them.
import { ErrorReply } from '@redis/client';
import test, { type ExecutionContext } from 'ava';
import type { Invocation } from '../core/facts/invocation.ts';
import { replay } from '../io/recorded-answers.fixture.ts';
import { play } from './core/rows.fixture.ts';
import { AS_MASTER, AS_REPLICA, observeRedis, REDIS_ANSWERS } from './observed-redis.fixture.ts';

const PASSWORD = 'the-password';

/** Redis' errors start with a code in capitals, and those of a socket do not. */
function errorOf(message: string): Error {
  return /^[A-Z]{3,} /.test(message) ? new ErrorReply(message) : new Error(message);
}

async function status(
  t: ExecutionContext,
  scene: string,
  invocation: Invocation = AS_REPLICA,
  next = invocation,
) {
  const placeholders = { password: PASSWORD, directory: '/nowhere' };
  const answers = replay(t, REDIS_ANSWERS, scene, { placeholders, errorOf });
  const seen = await observeRedis(answers, invocation, PASSWORD, next);
  const { ending, reports = {} } = play({ given: invocation, seen, ending: 'ok' });
  const faults = reports.checks?.filter(({ result }) => result !== 'passed') ?? [];
  const texts = Object.fromEntries(faults.map(({ name, text }) => [name, text]));
  return { server: seen.server, ending, reports, texts };
}

test('a replica that follows is a standby, and passes the checks of a takeover', async (t) => {
  const { server, ending, reports, texts } = await status(t, 'a replica follows');
  t.like(server, { isLinked: true, hasKeys: true, unapplied: 0n, writesAof: false });
  t.like(server, { hasBlockedClients: false });
  // The observed host has no redis.conf, so its next start would load other files.
  t.deepEqual([ending, Object.keys(texts)], ['standby', ['finds-its-files']]);
  const names = reports.checks?.map(({ name }) => name) ?? [];
  for (const name of ['accepts-clients', 'has-rights', 'logs-in-to-peers', 'serves-same-clients'])
    t.true(names.includes(name), name);
});

test('T5: a user, a command and a limit that a replica lacks are named', async (t) => {
  const { texts } = await status(t, 'a replica differs');
  t.regex(
    texts['serves-same-clients'] ?? '',
    /^the user app can log in on b, but not here\. .* differences: getdel, databases$/,
  );
  t.regex(texts['same-settings'] ?? '', /^hz is 20 here, and 10 on b\. .* "differs" setting$/);
});

test('T5: what a replica lacks is still named when it has taken over', async (t) => {
  const { texts } = await status(t, 'a replica differs', AS_REPLICA, AS_MASTER);
  t.regex(
    texts['serves-same-clients'] ?? '',
    /^this host has taken over although the user app can log in on b, but not here\. .* switch back to b/,
  );
});

test('a right that a takeover needs is missed before the takeover', async (t) => {
  const { texts } = await status(t, 'a replica lacks a right');
  t.regex(texts['has-rights'] ?? '', /'replicaof'.* Give koi's user all permissions/);
});

test('a paused replica shows the writes that it has not applied', async (t) => {
  const { server, reports } = await status(t, 'a replica is paused');
  t.true(server.kind === 'answering' && server.unapplied > 5_000n);
  t.like(server, { hasBlockedClients: true });
  t.true((reports.takeover?.backlog ?? 0) > 0);
});

test("a master with another password fails its replica's check", async (t) => {
  const { texts } = await status(t, 'the master has another password');
  t.regex(texts['logs-in-to-peers'] ?? '', /^cannot log in to b: .* on all hosts$/);
});

test('a replica whose master has ended shows that it has had a link', async (t) => {
  const { server } = await status(t, 'the master has ended');
  t.like(server, { isLinked: false, wasLinked: true, hasKeys: true, hasUnsavedWrites: true });
});

test('a replica that has loaded an AOF shows no offset and no link', async (t) => {
  const { server } = await status(t, 'a replica has loaded its AOF');
  t.like(server, { offset: 1n, wasLinked: false, unheardFor: 0, hasKeys: true, writesAof: true });
});

test('a replica that is writable without the command CONFIG fails a check', async (t) => {
  const { server, texts } = await status(t, 'a replica is writable');
  t.like(server, { config: undefined });
  t.regex(texts['refuses-writes'] ?? '', /^clients can write /);
});

test('a master reports the lag of its replicas', async (t) => {
  const { ending, reports } = await status(t, 'a master is ahead', AS_MASTER);
  const [lag] = reports.lags ?? [];
  t.deepEqual([ending, lag?.host], ['promoted', 'b']);
  t.true((lag?.unflushed ?? 0n) > 5_000n);
});

test('a master that cannot save fails a check', async (t) => {
  const { texts } = await status(t, 'a master cannot save', AS_MASTER);
  t.regex(texts['saves'] ?? '', /MISCONF/);
});

for (const [scene, silence] of [
  ['a server runs a script', 'busy'],
  ['a server has another password', 'denied'],
  ['a server has no connection left', 'full'],
  ['nobody listens', 'closed'],
] as const) {
  test(`${scene}: it is ${silence}`, async (t) => {
    t.like((await status(t, scene, AS_MASTER)).server, { kind: 'silent', silence });
  });
}

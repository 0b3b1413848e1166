// Tests standbys that give koi no session: they seal, follow and take over anyway (T3).
import { utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import type { PostgresTrial } from './postgres-trial.ts';
import { settledTrial } from './shared-trial.ts';

/** Leaves a transaction open after these statements. */
async function startJob(t: ExecutionContext, trial: PostgresTrial, host: Host, work: string) {
  const sockets = trial.fileOf(host, 'sockets');
  trial.startClient(t, host, 'psql', '-Xh', sockets, '-c', `begin; ${work}; select pg_sleep(300)`);
  const sleeping = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'";
  await trial.untilAnswers(host, sleeping, '1');
}

test('after a power cut within many savepoints, a server that opens no session takes over', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  await startJob(t, trial, a, "savepoint one; insert into deed values ('job');".repeat(70));
  trial.sql(a, 'checkpoint');
  trial.write(a, '1');
  for (const host of [b, c]) {
    await trial.untilAnswers(host, 'select count(*) from deed', '1');
    trial.sql(host, 'checkpoint');
  }
  // The WAL ends with its segment.
  trial.sql(a, 'select pg_switch_wal()');
  const end = trial.sql(a, "select pg_current_wal_flush_lsn() - '0/0'");
  const hasAll = `select pg_last_wal_receive_lsn() - '0/0' >= ${end}`;
  await trial.untilAnswers(b, hasAll, 't');
  for (const host of [a, b, c]) trial.cutPower(host);
  // So b starts with commits that wait for nobody, and with a command that would end its promotion.
  writeFileSync(
    trial.fileOf(b, 'data/postgresql.auto.conf'),
    "recovery_end_command = '/gone %r'\n",
  );
  trial.master = '';
  for (const host of [a, b, c]) trial.run(host, 'start');
  for (const host of [a, b, c]) await trial.untilStatus(host, 91);
  t.throws(() => trial.sql(b, 'select 1'), { message: /not yet accepting connections/ });
  t.true(BigInt(trial.dataOf(b).trim().split('.')[1] ?? '') >= BigInt(end));
  trial.mustPromote(b);
  trial.sql(b, 'alter system reset recovery_end_command');
  t.regex(trial.sql(b, 'show synchronous_standby_names'), /^ANY 1 /);
  await trial.untilFollows(a, c);
  trial.write(b, '2');
  t.is(trial.rows(b), '1 2');
});

test('a standby takes over although its replay holds a lock on a catalog', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.write(a, '1');
  const job = 'lock pg_class; select pg_switch_wal(); select pg_sleep(300)';
  trial.startClient(t, a, 'psql', '-Xh', trial.fileOf(a, 'sockets'), '-c', job);
  for (const host of [b, c]) await trial.untilCheck(host, 'answers', 'failed');
  trial.kill(a);
  trial.forgetOutput(b);
  trial.mustPromote(b);
  t.notRegex(trial.said(b), /restarting the server/);
  await trial.untilFollows(c);
  trial.write(b, '2');
  t.is(trial.rows(b), '1 2');
});

test('a primary continues alone although the commit that waits has locked a catalog', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  for (const host of [b, c]) trial.kill(host);
  const job = "lock pg_authid; insert into deed values ('1')";
  const client = trial.startClient(t, a, 'psql', '-Xh', trial.fileOf(a, 'sockets'), '-c', job);
  t.regex(await trial.untilCheck(a, 'answers', 'failed'), /no answer/);
  await trial.until('the commit has ended', () => client.exitCode !== null, [a]);
  t.is(trial.rows(a), '1');
});

test('a standby with an archive that restarts behind a locked catalog follows again', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const undo = trial.configure(b, 'postgresql.conf', "restore_command = 'false'");
  const statement = 'lock pg_class; select pg_switch_wal(); select pg_sleep(300)';
  const sockets = trial.fileOf(a, 'sockets');
  const holder = trial.startClient(t, a, 'psql', '-Xqh', sockets, '-c', statement);
  await trial.untilCheck(b, 'answers', 'failed');
  trial.run(b, 'stop');
  trial.run(b, 'start');
  // koi tries the archive when a server has been silent for half a minute since its start.
  utimesSync(join(trial.recordOf(b), 'up'), 0, 0);
  trial.run(b, 'status');
  // Only this signal makes psql cancel its statement.
  holder.kill('SIGINT');
  await trial.untilFollows(b);
  await trial.untilStatus(b, 91);
  undo();
  t.is(trial.sql(b, 'select pg_is_in_recovery()'), 't');
});

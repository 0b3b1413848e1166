// Tests that what a promise rests on is compared again and again, whatever administrators do to the servers.
import { readFileSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import { historyName } from '../../../services/agent/src/postgresql/core/wal-names.ts';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { asPostgres } from './postgres-files.ts';
import type { PostgresTrial } from './postgres-trial.ts';
import { settledTrial } from './shared-trial.ts';

const STANDBY_NAMES = 'show synchronous_standby_names';

/** Whether a commit waits for standbys. It is cancelled afterwards. */
async function commitWaits(
  t: ExecutionContext,
  trial: PostgresTrial,
  host: Host,
): Promise<boolean> {
  const client = trial.startClient(
    t,
    host,
    'psql',
    '-Xh',
    trial.fileOf(host, 'sockets'),
    '-c',
    "insert into deed values ('w')",
  );
  const waiting = "from pg_stat_activity where wait_event = 'SyncRep'";
  await trial.until(
    'the commit ends or waits',
    () => client.exitCode !== null || trial.sql(host, `select count(*) ${waiting}`) === '1',
    [],
  );
  await sleep(500);
  return trial.sql(host, `select count(pg_cancel_backend(pid)) ${waiting}`) === '1';
}

test('commits wait for standbys after ALTER SYSTEM RESET ALL, before koi has looked', async (t) => {
  const { trial, a } = await settledTrial(t);
  const names = trial.sql(a, STANDBY_NAMES);
  const loaded = trial.sql(a, 'select pg_conf_load_time()');
  trial.sql(a, 'alter system reset all');
  trial.sql(a, 'select pg_reload_conf()');
  await trial.untilAnswers(a, `select pg_conf_load_time() > '${loaded}'`, 't');
  t.is(trial.sql(a, STANDBY_NAMES), names);
  t.regex(names, /^ANY 1/);
});

test('settings of koi that ALTER SYSTEM overrides are put right', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const names = trial.sql(a, STANDBY_NAMES);
  trial.hasAskedForStatus(a);
  trial.sql(a, "alter system set synchronous_standby_names = ''");
  await trial.until('the agent asks for a status', () => trial.hasAskedForStatus(a), []);
  trial.sql(a, 'select pg_reload_conf()');
  trial.run(a, 'status');
  t.is(trial.sql(a, STANDBY_NAMES), names);
  trial.sql(b, "alter system set primary_conninfo = 'host=192.0.2.99'");
  trial.sql(b, 'select pg_reload_conf()');
  await trial.untilAnswers(b, 'show primary_conninfo', 'host=192.0.2.99');
  await trial.untilStatus(b, 91);
  await trial.untilFollows(b);
  t.notRegex(trial.sql(b, 'show primary_conninfo'), /192\.0\.2\.99/);
});

test('a change from off to strict makes commits wait, or asks for a restart', async (t) => {
  const { trial, a, b, c } = await settledTrial(t, { synchronous: 'off' });
  // b starts with no value on its command line, and becomes the primary.
  const undo = trial.configure(b, 'postgresql.conf', 'synchronous_commit = local');
  trial.run(b, 'stop');
  await trial.untilFollows(b);
  trial.run(a, 'demote', { KOI_REASON: 'planned' });
  trial.mustPromote(b);
  await trial.untilFollows(a, c);
  t.is(trial.sql(b, 'show synchronous_commit'), 'local');
  await settledAgain(trial, 'strict');
  for (const host of [a, c]) trial.network.dropBetween(b, host);
  t.true(await commitWaits(t, trial, b));
  trial.network.passAll();
  trial.sql(b, 'alter system set synchronous_commit = off');
  trial.sql(b, 'select pg_reload_conf()');
  t.regex(
    await trial.untilCheck(b, 'commits-reach-disks', 'failed'),
    /synchronous_commit = off, .* koi-admin restart/,
  );
  trial.sql(b, 'alter system reset synchronous_commit');
  undo();
  await trial.untilCheck(b, 'commits-reach-disks', 'passed');
});

async function settledAgain(trial: PostgresTrial, synchronous: string): Promise<void> {
  for (const host of ['a', 'b', 'c'] as const) trial.enter(host, [], { synchronous });
  await trial.settle();
}

test("a foreign receiver with a standby's name confirms no commit, and keeps nobody in sync", async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const undo = trial.configure(a, 'pg_hba.conf', 'host replication remote all trust');
  trial.sql(a, 'create role remote login replication');
  const directory = trial.fileOf(c, 'received');
  asPostgres('mkdir', directory);
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const source = `host=${trial.network.addressOf(a)} user=remote application_name=${b.toUpperCase()}`;
  const stranger = trial.startClient(
    t,
    c,
    'pg_receivewal',
    '-n',
    '--synchronous',
    '-D',
    directory,
    '-d',
    source,
  );
  await trial.untilAnswers(
    a,
    "select count(*) from pg_stat_replication where usename = 'remote'",
    '1',
  );
  trial.write(a, '1');
  t.regex(
    await trial.untilCheck(a, 'only-own-standbys', 'warning'),
    new RegExp(`is using the name ${b}\\. `),
  );
  trial.kill(b);
  trial.kill(c);
  t.true(await commitWaits(t, trial, a));
  await trial.untilInStep(a);
  stranger.kill('SIGKILL');
  trial.sql(a, 'drop role remote');
  undo();
});

test('a standby that was promoted by hand counts only up to there, and is repaired', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  t.is(trial.sql(c, 'select pg_promote()'), 't');
  trial.sql(
    c,
    "set synchronous_commit = local; insert into deed select 'by hand' from generate_series(1, 100)",
  );
  trial.write(a, 'confirmed');
  const noticed = trial.run(c, 'status');
  t.is(noticed.code, 90);
  t.regex(noticed.said, /this server was promoted, restored or written to outside koi/);
  trial.kill(a);
  trial.run(c, 'demote', { KOI_REASON: 'planned' });
  trial.master = '';
  await trial.untilStatus(c, 91);
  t.regex(
    await trial.untilCheck(c, 'own-history', 'failed'),
    new RegExp(`promote ${c} --accept-loss`),
  );
  trial.mustPromote(b);
  t.is(trial.rows(b), 'confirmed');
  await trial.untilFollows(a, c);
  await trial.untilInStep(a, b, c);
  await trial.untilAnswers(c, "select string_agg(text, ' ') from deed", 'confirmed');
});

test('a standby that was promoted by hand and rewound does not outrank one with more commits', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const before = trial.said(c).length;
  t.is(trial.sql(c, 'select pg_promote()'), 't');
  // Without a checkpoint koi would copy the data.
  trial.sql(c, 'checkpoint');
  t.is(trial.run(c, 'status').code, 90);
  trial.run(c, 'demote', { KOI_REASON: 'planned' });
  await trial.untilSettled();
  t.regex(trial.said(c).slice(before), /rule rewound decided/);
  trial.network.dropBetween(a, c);
  trial.write(a, 'confirmed');
  trial.kill(a);
  // c might decline the next epoch: its timeline has the same number as that of the promotion by hand.
  trial.epoch += 1;
  trial.mustPromote(c);
  trial.network.passAll();
  t.is(trial.rows(c), 'confirmed');
  await trial.untilFollows(a, b);
});

test('a standby that knows the timeline of a short-lived primary follows the next one', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const before = trial.said(c).length;
  const timeline = Number.parseInt(trial.dataOf(c) ?? '', 10);
  trial.run(a, 'demote', { KOI_REASON: 'planned' });
  // That primary has sent its history file, and has died before any WAL.
  const fileOf = (one: number) => trial.fileOf(c, `data/pg_wal/${historyName(one)}`);
  const earlier = timeline === 1 ? '' : readFileSync(fileOf(timeline), 'utf8');
  const end = trial.sql(c, 'select pg_last_wal_receive_lsn()');
  trial.files.write(fileOf(timeline + 1), `${earlier}${timeline}\t${end}\tpromoted\n`);
  await trial.untilSeen('c aims at it', () =>
    readFileSync(trial.logFileOf(c), 'utf8').includes(`new target timeline is ${timeline + 1}\n`),
  );
  trial.epoch += 1;
  trial.mustPromote(b);
  await trial.untilSettled();
  t.is(
    trial
      .said(c)
      .slice(before)
      .match(/abandoned timeline/g)?.length,
    1,
  );
  t.notRegex(trial.said(c).slice(before), /pg_rewind|copies all data/);
});

test('a standby that does not follow keeps its data, unless they have diverged or its WAL is gone', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const before = trial.said(b).length;
  // koi's own login works, but the primary refuses connections for replication.
  trial.run(b, 'stop');
  const rules = trial.fileOf(a, 'configuration/pg_hba.conf');
  trial.files.write(rules, `host replication koi all reject\n${readFileSync(rules, 'utf8')}`);
  trial.sql(a, 'select pg_reload_conf()');
  const patience = performance.now() + 12_000;
  await trial.until('it has not followed for a while', () => performance.now() > patience, [b]);
  t.is(trial.run(b, 'status').code, 93);
  t.regex(
    await trial.untilCheck(b, 'follows', 'failed'),
    new RegExp(`^not replicating from ${a}: .*log for the reason`),
  );
  t.notRegex(trial.said(b).slice(before), /pg_rewind|copies all data/);
  trial.files.write(rules, readFileSync(rules, 'utf8').replace(/^.*\n/, ''));
  trial.sql(a, 'select pg_reload_conf()');
  await trial.untilFollows(b);
});

test('a standby that was promoted by hand passes nothing on if it is elected', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  trial.write(a, 'confirmed');
  trial.run(a, 'stop');
  t.is(trial.sql(b, 'select pg_promote()'), 't');
  trial.sql(b, 'set synchronous_commit = local; delete from deed');
  trial.run(b, 'demote', { KOI_REASON: 'planned' });
  trial.master = '';
  for (const host of [a, b]) await trial.untilStatus(host, 91);
  trial.leader.seek(false);
  for (const host of [a, b, c, a, b, c]) trial.run(host, 'status');
  trial.epoch += 1;
  t.is(trial.leader.elect(b, trial.epoch), undefined);
  trial.master = b;
  for (const host of [a, c]) trial.run(host, 'master-changed');
  await sleep(1_500);
  t.is(trial.run(b, 'promote').code, 94);
  t.is(trial.rows(c), 'confirmed');
  trial.mustPromote(a);
  await trial.untilFollows(b, c);
  await trial.untilAnswers(b, "select string_agg(text, ' ') from deed", 'confirmed');
});

test("a standby that has followed a promotion by hand is copied if koi reuses that timeline's number", async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const timelineOf = (host: Host) =>
    trial.sql(host, "select max(name) from pg_ls_waldir() where name like '%.history'");
  // With this mistake, c does not read that it must leave a.
  const file = trial.fileOf(c, 'configuration/postgresql.conf');
  const correct = readFileSync(file, 'utf8');
  trial.files.write(file, `${correct}\nwork_mem = = 1\n`);
  trial.run(a, 'demote', { KOI_REASON: 'planned' });
  trial.mustPromote(b);
  await trial.untilFollows(a);
  trial.write(b, 'first');
  await trial.untilAnswers(a, 'select text from deed', 'first');
  t.is(trial.sql(a, 'select pg_promote()'), 't');
  trial.sql(a, "set synchronous_commit = local; insert into deed values ('by hand')");
  await trial.untilSeen('c has followed', () => trial.rows(c).includes('by hand'));
  trial.run(a, 'demote', { KOI_REASON: 'planned' });
  await trial.untilFollows(a);
  await trial.untilInStep(a, b);
  // The next timeline must begin after the end of c's WAL.
  trial.sql(b, "select pg_logical_emit_message(false, '', repeat('x', 100000))");
  trial.write(b, 'second');
  trial.run(b, 'demote', { KOI_REASON: 'planned' });
  trial.mustPromote(a);
  t.is(timelineOf(a), timelineOf(c));
  const before = trial.said(c).length;
  trial.files.write(file, correct);
  trial.sql(c, 'select pg_reload_conf()');
  await trial.untilFollows(b, c);
  await trial.untilAnswers(c, "select string_agg(text, ' ') from deed", 'first second');
  t.regex(trial.said(c).slice(before), /copy-a-reused-timeline/);
});

// Tests that a failed check is no false alarm: the takeover after it fails, loses data, or turns clients away.
import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import { HOSTS } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { asPostgres, BIN, PostgresFiles } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';
import { runSql } from './run-sql.ts';
import { type SettledTrial, settledTrial } from './shared-trial.ts';

/** The primary a dies, and b declines its role. Returns the reason. */
function declinedTakeover(t: ExecutionContext, { trial, a, b }: SettledTrial): string {
  trial.kill(a);
  const { code, said } = trial.promote(b);
  t.is(code, 94, said);
  return said;
}

/** Only c confirms the last commit, so b would have to fetch it from there. */
function takeOverWithoutLastCommit(t: ExecutionContext, hosts: SettledTrial): string {
  const { trial, a, b } = hosts;
  trial.network.dropBetween(a, b);
  trial.write(a, 'confirmed');
  const said = declinedTakeover(t, hosts);
  trial.network.passAll();
  return said;
}

/** Starts a server outside of the cluster that publishes a table `deed`. Returns the directory of its socket. */
function startPublisher(t: ExecutionContext): string {
  const files = new PostgresFiles(['publisher']);
  const place = (name: string) => join(files.folder, 'publisher', name);
  const control = (...words: readonly string[]) =>
    asPostgres(`${BIN}/pg_ctl`, '-D', place('data'), ...words);
  files.copyTemplate('publisher');
  const options = `-h '' -k ${place('sockets')} -F -c wal_level=logical`;
  control('start', '-l', place('log'), '-o', options);
  t.teardown(() => {
    control('stop', '-m', 'immediate');
    files.remove();
  });
  runSql(place('sockets'), 'create table deed (text text); create publication feed for table deed');
  return place('sockets');
}

test('all-commits-wait: a row of a subscription is lost, and its publisher does not send it again', async (t) => {
  const { trial, a, b, c } = await settledTrial(t);
  const publisher = startPublisher(t);
  const source = `connection 'host=${publisher}' publication feed`;
  trial.sql(a, `create subscription feed ${source} with (copy_data = false)`);
  await trial.untilCheck(a, 'all-commits-wait', 'failed');
  trial.network.unplug(a);
  runSql(publisher, "insert into deed values ('lost')");
  const end = runSql(publisher, 'select pg_current_wal_flush_lsn()');
  const confirmed = `select confirmed_flush_lsn >= '${end}' from pg_replication_slots`;
  await trial.untilSeen('a has confirmed the row', () => runSql(publisher, confirmed) === 't');
  t.is(trial.rows(a), 'lost');
  trial.kill(a);
  trial.mustPromote(b);
  // Any earlier, its kernel could still deliver the last WAL.
  trial.network.plug(a);
  await trial.untilFollows(c);
  runSql(publisher, "insert into deed values ('later')");
  await trial.until('the subscription continues', () => trial.rows(b).includes('later'), [b]);
  t.is(trial.rows(b), 'later');
  trial.sql(b, 'drop subscription feed');
});

test('commits-wait and configuration-loads: a standby that ignores reloads declines', async (t) => {
  const hosts = await settledTrial(t);
  const { trial, a, b, c } = hosts;
  const undo = trial.configure(b, 'postgresql.conf', 'wal_keep_segments = 64');
  await trial.untilCheck(b, 'configuration-loads', 'failed');
  // Without c, commits on b would have to wait for other hosts than before.
  trial.kill(c);
  await trial.untilCheck(b, 'commits-wait', 'failed', [a, b]);
  t.regex(declinedTakeover(t, hosts), /is waiting for .* may exist only there/);
  t.regex(trial.said(b), /cannot stop replicating from the old primary: koi is stopping it/);
  // The file is corrected, but no server is there for the reload.
  t.throws(undo, { message: /pg_reload_conf/ });
  trial.run(b, 'start');
  await trial.until('b is promoted', () => trial.promote(b).code === 0, []);
});

test('passfile: a standby cannot fetch the last commit, and declines', async (t) => {
  const hosts = await settledTrial(t);
  const { trial, b, c } = hosts;
  chmodSync(trial.files.passfile, 0o644);
  await trial.untilCheck(b, 'passfile', 'failed');
  t.regex(takeOverWithoutLastCommit(t, hosts), /this host lacks.*PostgreSQL ignores it/);
  chmodSync(trial.files.passfile, 0o600);
  trial.mustPromote(c);
});

test('logs-in-to-peers: a standby cannot fetch the last commit, and declines', async (t) => {
  const hosts = await settledTrial(t);
  const { trial, a, b, c } = hosts;
  const usual = readFileSync(trial.files.passfile, 'utf8');
  const passfile = trial.fileOf(b, 'passfile');
  trial.files.write(passfile, usual, 0o600);
  trial.enter(b, [], { passfile });
  await trial.untilInStep(a, b, c);
  trial.files.write(passfile, '*:*:*:koi:wrong\n', 0o600);
  await trial.untilCheck(b, 'logs-in-to-peers', 'failed');
  t.regex(takeOverWithoutLastCommit(t, hosts), /this host lacks.*password authentication failed/);
  trial.files.write(passfile, usual, 0o600);
  trial.mustPromote(c);
});

test('follows: a standby that the primary refuses lacks commits, and is not promoted', async (t) => {
  const hosts = await settledTrial(t);
  const { trial, a, b, c } = hosts;
  const passfile = trial.fileOf(b, 'passfile');
  trial.files.write(passfile, '*:*:*:koi:wrong\n', 0o600);
  trial.run(b, 'stop');
  trial.enter(b, [], { passfile });
  await trial.untilCheck(b, 'follows', 'failed', [a, b]);
  await trial.untilInStep(a, c);
  trial.write(a, 'confirmed');
  t.regex(declinedTakeover(t, hosts), /may lack confirmed commits/);
  t.is(trial.rows(b), '');
  trial.enter(b);
  trial.mustPromote(c);
});

test('replays: a paused standby has left the hosts in sync, and is not promoted', async (t) => {
  const hosts = await settledTrial(t);
  const { trial, a, b, c } = hosts;
  trial.sql(b, 'select pg_wal_replay_pause()');
  await trial.untilCheck(b, 'replays', 'failed');
  trial.write(a, 'confirmed');
  await trial.untilInStep(a, c);
  t.regex(declinedTakeover(t, hosts), /may lack confirmed commits/);
  trial.sql(b, 'select pg_wal_replay_resume()');
  trial.mustPromote(c);
});

test('answers: a standby whose server hangs is not promoted', async (t) => {
  const hosts = await settledTrial(t);
  const { trial, b, c } = hosts;
  const main = Number.parseInt(readFileSync(trial.fileOf(b, 'data/postmaster.pid'), 'utf8'), 10);
  signalProcess(main, 'SIGSTOP');
  const parts = execFileSync('pgrep', ['-P', `${main}`], { encoding: 'utf8' });
  const server = [main, ...parts.trim().split('\n').map(Number)];
  for (const id of server) signalProcess(id, 'SIGSTOP');
  await trial.untilCheck(b, 'answers', 'failed');
  t.regex(declinedTakeover(t, hosts), /is waiting for .* may exist only there/);
  for (const id of server) signalProcess(id, 'SIGCONT');
  await trial.until('c is promoted', () => trial.promote(c).code === 0, []);
});

test('stays-up: a standby whose server keeps ending is not promoted', async (t) => {
  const hosts = await settledTrial(t);
  const { trial, b, c } = hosts;
  const rules = trial.fileOf(b, 'configuration/pg_hba.conf');
  const before = readFileSync(rules, 'utf8');
  trial.run(b, 'stop');
  trial.files.write(rules, `${before}hots all all all trust\n`);
  await trial.untilCheck(b, 'stays-up', 'failed');
  t.regex(declinedTakeover(t, hosts), /is waiting for .* may exist only there/);
  trial.files.write(rules, before);
  await trial.until('c is promoted', () => trial.promote(c).code === 0, [b]);
});

test('repair: a host whose copy has failed is not promoted', async (t) => {
  const hosts = await settledTrial(t);
  const { trial, a, b, c } = hosts;
  // The primary's server may not read this file, so it ends each copy.
  const dump = trial.fileOf(a, 'data/shop.dump');
  writeFileSync(dump, '', { mode: 0o600 });
  trial.run(b, 'stop');
  for (const name of ['data', 'data.koi']) rmSync(trial.fileOf(b, name), { recursive: true });
  await trial.untilCheck(b, 'repair', 'failed', [a, b]);
  await trial.untilInStep(a, c);
  t.regex(declinedTakeover(t, hosts), /may lack confirmed commits/);
  rmSync(dump);
  trial.mustPromote(c);
});

test('accepts-clients: a full standby turns clients away after its promotion', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  await trial.settle();
  const job = ['-Xh', trial.fileOf('b', 'sockets'), '-c', 'select pg_sleep(600)'];
  const connect = () => trial.startClient(t, 'b', 'psql', ...job);
  const clients = Array.from({ length: Number(trial.sql('b', 'show max_connections')) }, connect);
  await trial.untilSeen('a client is refused', () => clients.some(({ exitCode }) => exitCode));
  const check = () => trial.health('b').checks.find(({ name }) => name === 'accepts-clients');
  const isFull = () => {
    // A short session of koi may have left a connection free.
    connect();
    // koi tries a new connection at once when the rules change.
    utimesSync(trial.fileOf('b', 'configuration/pg_hba.conf'), new Date(), new Date());
    return check()?.result === 'failed' && !check()?.untried;
  };
  await trial.until('b is full', isFull, ['b']);
  trial.kill('a');
  trial.mustPromote('b');
  t.throws(() => trial.rows('b'), { message: /too many clients already/ });
});

test('commits-reach-disks: the next primary lacks a confirmed row', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  // Only a server that was started with `off` has no value on its command line, so that ALTER SYSTEM counts.
  for (const synchronous of ['off', 'available']) {
    for (const host of HOSTS) trial.enter(host, [], { synchronous });
    await trial.settle();
  }
  trial.sql('a', 'alter system set synchronous_commit = local');
  trial.sql('a', 'select pg_reload_conf()');
  await trial.untilCheck('a', 'commits-reach-disks', 'failed');
  trial.network.unplug('a');
  trial.write('a', 'confirmed');
  trial.kill('a');
  trial.mustPromote('b');
  t.is(trial.rows('b'), '');
});

test('disk-takes-writes: the promotion of a standby with a full disk fails', async (t) => {
  const trial = await PostgresTrial.open();
  const disk = trial.fileOf('b', 'disk');
  t.teardown(() => {
    trial.kill('b');
    spawnSync('umount', ['-l', disk]);
    trial.close();
  });
  mkdirSync(disk);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=160m,mode=755', 'tmpfs', disk]);
  chownSync(disk, trial.files.user, 0);
  trial.enter('b', [], { data: join(disk, 'data') });
  await trial.settle();
  // Small files still fit, but no segment of WAL.
  const filler = join(disk, 'filler');
  spawnSync('cp', ['/dev/zero', filler]);
  execFileSync('truncate', ['-s', '-4M', filler]);
  t.regex(await trial.untilCheck('b', 'disk-takes-writes', 'failed'), /a promotion needs/);
  trial.kill('a');
  const { code, said } = trial.promote('b');
  t.is(code, 1, said);
  t.regex(readFileSync(trial.logFileOf('b'), 'utf8'), /No space left on device/);
});

test('first-host: no host is promoted if the setting names none of them', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  trial.files.copyTemplate('a');
  for (const host of HOSTS) trial.enter(host, [], { 'first-host': 'pg-1' });
  await trial.untilCheck('b', 'first-host', 'failed');
  for (const host of HOSTS) {
    const { code, said } = trial.promote(host);
    t.not(code, 0);
    t.regex(said, /first-host is pg-1/);
  }
});

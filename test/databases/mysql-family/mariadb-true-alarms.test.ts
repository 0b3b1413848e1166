// Tests that a check which ends READY is no false alarm: the takeover really loses rows, fails or refuses clients.
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { HOSTS } from '../../programs/agents/replicated-trial.ts';
import { MysqlFiles } from './mysql-files.ts';
import { MysqlTrial } from './mysql-trial.ts';
import { MARIADB } from './server-kind.ts';

const test = skipIfMissing(anyTest.serial, MARIADB.missing);

/** Too large for the memory in which a server collects a transaction for its binary log. */
const LARGE_TRANSACTION = `use shop; set binlog_format = ROW;
  insert into deed select concat(seq, repeat('x', 90)) from seq_1_to_2000`;

/** Each test ruins its cluster, so none is shared. a is the primary. */
async function settled(t: ExecutionContext): Promise<MysqlTrial> {
  const trial = await MysqlTrial.openFor(t, MARIADB);
  await trial.settle();
  return trial;
}

/** Removes a file of the system's tables on b. */
function damage(trial: MysqlTrial, name: string): void {
  rmSync(join(trial.files.folder, 'b/data/mysql', name));
  trial.sql('b', 'flush local tables');
}

function mustNotTakeOver(t: ExecutionContext, trial: MysqlTrial, why: RegExp): void {
  trial.kill('a');
  const { code, said } = trial.promote('b');
  t.not(code, 0);
  t.regex(said, why);
  t.is(trial.sql('b', 'select @@read_only'), '1');
}

test('standbys-have-all-tables: a failover loses a table that has gone past the binary log', async (t) => {
  const trial = await settled(t);
  trial.sql('a', 'set sql_log_bin = 0; create table shop.unlogged select 1 number');
  await trial.untilCheck('a', 'standbys-have-all-tables', 'failed');
  trial.kill('a');
  trial.mustPromote('b');
  t.is(trial.sql('b', 'show tables from shop'), 'deed');
});

test('replicates-everything: a standby with a filter lacks a confirmed row, and cannot take over', async (t) => {
  const trial = await settled(t);
  trial.sql('b', "stop slave; set global replicate_ignore_table = 'shop.deed'; start slave");
  await trial.untilCheck('b', 'replicates-everything', 'failed');
  trial.write('a', 'filtered');
  const position = trial.sql('a', 'select @@gtid_binlog_pos');
  await trial.untilAnswer('b', `select master_gtid_wait('${position}', 0)`, '0');
  mustNotTakeOver(t, trial, /is waiting for a and b: the last confirmed commits/);
  t.is(trial.rows('b'), '');
});

test('executes: a standby that is stuck at a transaction cannot take over', async (t) => {
  const trial = await settled(t);
  trial.sql('b', 'stop slave; set global max_binlog_cache_size = 4096; start slave');
  trial.sql('a', LARGE_TRANSACTION);
  await trial.untilAnswer('b', 'show slave status', /max_binlog_cache_size/);
  // Otherwise koi would repair the standby by a copy.
  trial.kill('a');
  await trial.untilCheck('b', 'executes', 'failed');
  mustNotTakeOver(t, trial, /cannot execute all transactions/);
});

test('writes-temporary-files: a standby whose tmpdir is full cannot take over after a large transaction', async (t) => {
  const trial = await MysqlTrial.openFor(t, MARIADB);
  const directory = join(trial.files.folder, 'b', 'temporary');
  mkdirSync(directory);
  execFileSync('chown', ['mysql', directory]);
  trial.configure('b', `tmpdir = ${directory}`);
  await trial.settle();
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=4k,nr_inodes=1,mode=1777', 'tmpfs', directory]);
  t.teardown(() => void execFileSync('umount', ['--lazy', directory]));
  await trial.untilCheck('b', 'writes-temporary-files', 'failed');
  trial.sql('a', LARGE_TRANSACTION);
  await trial.untilAnswer('b', 'show slave status', /No space left|Errcode: 28/);
  mustNotTakeOver(t, trial, /cannot execute all transactions/);
});

test('only-own-confirmations: a failover loses a row that a foreign replica has confirmed', async (t) => {
  const trial = await settled(t);
  trial.sql('a', 'create user report; grant replication slave on *.* to report');
  // With a second foreign replica koi cannot tell which one confirms, and shuts out neither.
  const log = trial.sql('a', 'show master status').split('\t')[0] ?? '';
  const words = '--no-defaults --read-from-remote-server --stop-never --user=report'.split(' ');
  const socket = `--socket=${join(trial.files.folder, 'a', 'socket')}`;
  const reader = spawn(MARIADB.logReader, [...words, socket, log], { stdio: 'ignore' });
  t.teardown(() => reader.kill());

  const files = new MysqlFiles(MARIADB, ['d']);
  const file = `--defaults-file=${join(files.folder, 'd', 'my.cnf')}`;
  const options = '--user=mysql --skip-networking --server-id=9 --rpl-semi-sync-slave-enabled';
  const server = trial.network.start('a', MARIADB.server, file, ...options.split(' '));
  t.teardown(() => {
    server.kill('SIGKILL');
    files.remove();
  });
  await until(() => existsSync(join(files.folder, 'd', 'socket')));
  files.sql(
    'd',
    `set global gtid_slave_pos = '${trial.sql('a', 'select @@gtid_binlog_pos')}';
      change master to master_host = '127.0.0.1', master_user = 'report', master_use_gtid = slave_pos;
      start slave io_thread`,
  );
  const count = "select count(*) from information_schema.processlist where command = 'Binlog Dump'";
  await trial.untilAnswer('a', `${count} and user = 'report'`, '2');
  await trial.untilCheck('a', 'only-own-confirmations', 'failed');

  trial.network.unplug('a');
  trial.write('a', 'confirmed');
  trial.kill('a');
  trial.mustPromote('b');
  t.is(trial.rows('b'), '');
});

test('confirms: a standby whose account is refused cannot take over', async (t) => {
  const trial = await settled(t);
  // Otherwise b could fetch from c what it may lack.
  trial.kill('c');
  await trial.untilInStep('a', 'b');
  const id = trial.sql(
    'a',
    "select max(id) from information_schema.processlist where user = 'koi-b'",
  );
  const rival = `'koi-b'@'${trial.network.addressOf('b')}/255.255.255.255' identified by 'another'`;
  trial.sql('a', `set sql_log_bin = 0; create user ${rival}; kill ${id}`);
  await trial.until('b has left', () => trial.leader.set?.members.join() === 'a', ['a', 'b']);
  await trial.untilCheck('b', 'confirms', 'failed', ['a', 'b']);
  mustNotTakeOver(t, trial, /is waiting for a: the last confirmed commits may exist only there/);
});

test('prepares-accounts: a standby that cannot drop an account cannot take over', async (t) => {
  const trial = await settled(t);
  damage(trial, 'tables_priv.MAI');
  // The account of c has to go when that host is no longer in sync.
  trial.kill('c');
  await trial.untilCheck('b', 'prepares-accounts', 'failed', ['a', 'b']);
  mustNotTakeOver(t, trial, /Can't find file: .*tables_priv/);
});

test('answers-all-queries: a standby that cannot list its accounts cannot take over', async (t) => {
  const trial = await settled(t);
  damage(trial, 'user.frm');
  // b compares its accounts at once when the hosts in sync change.
  trial.kill('c');
  await trial.untilCheck('b', 'answers-all-queries', 'failed', ['a', 'b']);
  mustNotTakeOver(t, trial, /'mysql.user' doesn't exist/);
});

test('has-password: with `strict`, the next primary confirms no commit, since nobody can follow it', async (t) => {
  const trial = await settled(t);
  for (const host of HOSTS) trial.enter(host, [], { synchronous: 'strict' });
  await trial.until('the cluster is strict', () => trial.leader.set?.commits === 'strict');
  await trial.untilSettled();
  writeFileSync(join(trial.files.folder, 'password'), '\n');
  for (const host of HOSTS) await trial.untilCheck(host, 'has-password', 'failed');
  trial.kill('a');
  trial.mustPromote('b');
  const client = trial.begin(t, 'b', "insert into shop.deed values ('waits')");
  const waiting = `select count(*) from information_schema.processlist
    where state like '%semi-sync ACK%' and time >= 8`;
  await trial.until('the commit has waited long', () => trial.sql('b', waiting) === '1', [
    'b',
    'c',
  ]);
  t.is(client.exitCode, null);
  t.regex(JSON.stringify(trial.health('c').checks), /Access denied for user 'koi/);
});

test('keeps-up: a standby with a long backlog cannot take over', async (t) => {
  const trial = await settled(t);
  // Each of these is slow only on a standby.
  const inserts = Array.from(
    { length: 200 },
    (_, index) => `insert into shop.deed values (${index} + sleep(@@read_only / 2))`,
  );
  trial.sql('a', `set binlog_format = STATEMENT; ${inserts.join(';')}`);
  await trial.untilCheck('b', 'keeps-up', 'failed');
  mustNotTakeOver(t, trial, /has not executed all transactions/);
});

test('runs-events: the next primary does not run an event that koi could not note', async (t) => {
  const trial = await settled(t);
  trial.sql(
    'a',
    `create or replace table mysql.koi_events (damaged int primary key);
      create event shop.nightly on schedule every 1 day do do 1`,
  );
  await trial.untilCheck('a', 'runs-events', 'failed');
  trial.kill('a');
  trial.mustPromote('b');
  await trial.untilCheck('b', 'knows-events', 'warning');
  t.is(trial.sql('b', 'select status from information_schema.events'), 'SLAVESIDE_DISABLED');
});

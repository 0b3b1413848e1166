// Tests what the agent `mysql` does with the data of hosts, and MySQL's own ways to lose or delay commits.

import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { HOSTS } from '../../programs/agents/replicated-trial.ts';
import { testAccounts } from './account-stories.ts';
import { testData } from './data-stories.ts';
import { COPIES, MysqlTrial } from './mysql-trial.ts';
import { testWokenAgent } from './pause-stories.ts';
import { testMysqlRoutine, testRoutine } from './routine-stories.ts';
import { MYSQL, MYSQL_PROGRAMS } from './server-kind.ts';
import { settledTrial } from './shared-mysql-trial.ts';
import { testTakeovers } from './takeover-stories.ts';

const test = skipIfMissing(anyTest.serial, MYSQL.missing);

testData(MYSQL);
testAccounts(MYSQL);
testRoutine(MYSQL);
testMysqlRoutine();
testTakeovers(MYSQL);

test('an old primary is copied only if it has commits that nobody has confirmed', async (t) => {
  const trial = await MysqlTrial.openFor(t, MYSQL);
  // The copy must not inherit the old binary logs.
  trial.configure('a', `log_bin = ${join(trial.files.folder, 'a/outside')}`);
  trial.configure('c', 'skip-log-bin');
  await trial.settle();
  trial.sql('a', 'set persist max_connections = 77');
  trial.write('a', '1');
  trial.network.unplug('a');
  const { answer } = await trial.beginAlone(
    "insert into shop.deed values ('unknown to the others')",
  );
  const waiting = "select id from information_schema.processlist where state like '%sync ACK%'";
  trial.sql('a', `kill query ${trial.sql('a', waiting)}`);
  await sleep(300);
  t.is(trial.rows('a'), '1', 'a cancelled commit continues to wait');
  trial.kill('a');
  t.not(await answer, 0);
  trial.mustPromote('b');
  await trial.untilConfirmed('c');
  trial.network.plug('a');
  trial.write('b', '2');
  await trial.untilHas('a', 'b');
  t.is(trial.rows('a'), '1 2');
  t.regex(trial.said('a'), /has changes that b does not have/);
  t.is(trial.sql('a', 'select @@max_connections'), '77');

  await trial.untilInStep(...HOSTS);
  const before = trial.filesOf('b');
  trial.kill('b');
  trial.mustPromote('c');
  await trial.untilConfirmed('a');
  trial.write('c', '3');
  await trial.untilHas('b', 'c');
  t.is(trial.filesOf('b'), before);

  // Its own transaction would make this standby look more advanced than it is.
  trial.sql(
    'b',
    "set global super_read_only=0; insert into shop.deed values ('stray'); set global super_read_only=1",
  );
  t.regex(trial.run('b', 'status').said, /written to outside koi/);
  await trial.untilHas('b', 'c');
  t.is(trial.rows('b'), '1 2 3');
  const saved = /only this host has in the binary log (\S+)/.exec(trial.said('b'))?.[1] ?? '';
  t.regex(readFileSync(saved, 'latin1'), /stray/);
});

test('a commit that the standbys received before they confirmed any does not wait forever', async (t) => {
  const { trial, a, b, c } = await settledTrial(t, MYSQL);
  const reconnect = (confirms: number) => {
    const again = `stop replica; set global rpl_semi_sync_replica_enabled=${confirms}; start replica`;
    for (const host of [b, c]) trial.sql(host, again);
  };
  reconnect(0);
  const { answer } = await trial.beginAlone("insert into shop.deed values ('1')");
  for (const host of [b, c]) await trial.untilAnswer(host, 'select text from shop.deed', '1');
  // koi's attempts to end the wait are not confirmed either, and must not block later ones.
  const waiting =
    "select count(*) > 0 from information_schema.processlist where info like 'drop proc%'";
  await trial.until('koi has tried', () => trial.sql(a, waiting) === '1', [a]);
  reconnect(1);
  await trial.until('it is confirmed', () => trial.rows(a) === '1');
  t.is(await answer, 0);
});

test('a primary keeps its role while a backup sets read_only', async (t) => {
  const { trial, a, b } = await settledTrial(t, MYSQL);
  const backup = 'flush tables with read lock; set global read_only = ON; do sleep(29)';
  const client = trial.begin(t, a, backup);
  await trial.untilAnswer(a, 'select @@read_only', '1');
  const { code, said } = trial.run(a, 'status');
  t.is(code, 90, said);
  t.is(trial.sql(a, 'select @@read_only, @@rpl_semi_sync_source_enabled'), '0\t1');
  const session = trial.sql(
    a,
    "select id from information_schema.processlist where info like 'do sl%'",
  );
  t.regex(session, /^\d+$/, 'the backup still has its lock');
  client.kill();
  trial.sql(a, `kill ${session}`);
  trial.write(a, '1');
  await trial.untilHas(b, a);
});

test('the standbys get a dump with GTIDs by copies, also the rows at its end', async (t) => {
  const { trial, a, b, c } = await settledTrial(t, MYSQL);
  const dump = `set sql_log_bin = 0; set global gtid_purged = '+${randomUUID()}:1-3';
    insert into shop.deed values ('early'); do sleep(300); insert into shop.deed values ('late')`;
  const [, , command = '', ...words] = trial.files.clientOf(a, dump);
  const client = spawn(command, words, { stdio: 'ignore' });
  t.teardown(() => client.kill());
  await trial.untilAnswer(a, 'select text from shop.deed', 'early');
  const text = await trial.untilCheck(a, 'logs-everything', 'failed');
  // b gets a copy in the middle of the import, and c is still connected at its end.
  await trial.until('a is alone', () => trial.leader.set?.members.length === 1, [a]);
  await trial.until('b is copied', () => COPIES.test(trial.said(b)), [a, b]);
  await trial.until('b follows', () => trial.run(b, 'status').code === 91, [a, b]);
  t.deepEqual(trial.leader.set?.members, [a]);
  trial.sql(a, `kill query ${/connection (\d+) of user root/.exec(text)?.[1]}`);
  await trial.untilSettled();
  for (const host of [b, c]) t.is(trial.rows(host), 'early late');
});

test('half a transaction does not delay a failover', async (t) => {
  const { trial, a, b, c } = await settledTrial(t, MYSQL);
  trial.sql(a, 'create table shop.bulk (number int primary key, text longtext)');
  for (const host of [b, c]) await trial.untilHas(host, a);
  const slow = 'tc qdisc add dev eth0 root tbf rate 2mbit burst 32k latency 1s'.split(' ');
  trial.network.run(a, 'env', ...slow);
  const numbers = 'with recursive n (i) as (select 1 union all select i + 1 from n where i < 900)';
  await trial.beginAlone(`insert into shop.bulk ${numbers} select i, repeat('x', 20000) from n`);
  for (const host of [b, c]) {
    await trial.untilAnswer(host, "select @@global.gtid_owned <> ''", '1');
  }
  trial.network.unplug(a);
  trial.kill(a);
  // The script gives up before MySQL would.
  trial.mustPromote(b);
  await trial.untilConfirmed(c);
  trial.write(b, '1');
  await trial.untilHas(c, b);
  t.is(trial.sql(c, 'select count(*) from shop.bulk'), '0');
  trial.network.run(a, 'env', ...'tc qdisc del dev eth0 root'.split(' '));
  trial.network.plug(a);
});

test('a standby keeps a relay log that it cannot execute, until a primary has everything', async (t) => {
  const { trial, a, b } = await settledTrial(t, MYSQL);
  await trial.untilHas(b, a);
  const unlogged = 'stop replica sql_thread; set global super_read_only=0; set sql_log_bin=0';
  trial.sql(b, `${unlogged}; insert into shop.deed values ('first')`);
  for (const row of ['first', 'second']) trial.write(a, row);
  const log = trial.lastRelayLog(b);
  const hasRest = () => readFileSync(log, 'latin1').includes('second');
  await trial.until('b has both rows', hasRest, [a]);
  trial.kill(b);
  const alone = trial.run(b, 'start', { KOI_MASTER: '', KOI_MASTER_ADDRESS: '' });
  t.is(alone.code, 0, alone.said);
  t.true(hasRest());
  await trial.untilHas(b, a);
  t.regex(
    trial.said(b),
    new RegExp(`cannot execute the relay log, so it will be fetched from ${a}`),
  );
  t.is(trial.rows(b), 'first second');
});

test('replication made by hand continues without a copy, in spite of persisted settings', async (t) => {
  const trial = await MysqlTrial.openFor(t, MYSQL);
  for (const [index, host] of HOSTS.entries()) {
    trial.configure(host, `server_id = ${index + 1}\nbind-address = *`);
    trial.configure(host, 'gtid_mode = ON\nenforce_gtid_consistency = ON');
  }
  const servers = await Promise.all(HOSTS.map((host) => trial.startByHand(host)));
  const table = 'create database shop; create table shop.deed (text varchar(100) primary key)';
  const user =
    "create user copier identified by 'copier'; grant replication slave on *.* to copier";
  trial.sql('a', `${user}; ${table}; insert into shop.deed values ('before')`);
  // Older guides install these, and Ubuntu's root needs the last one.
  trial.sql(
    'a',
    `install plugin rpl_semi_sync_master soname 'semisync_master.so';
    install plugin auth_socket soname 'auth_socket.so'; set persist rpl_semi_sync_master_timeout = 1000`,
  );
  const source = `source_host='${trial.network.addressOf('a')}', source_user='copier', source_password='copier'`;
  trial.sql(
    'b',
    `change replication source to ${source}, source_ssl=1, source_auto_position=1; start replica;
    install plugin rpl_semi_sync_slave soname 'semisync_slave.so'; set persist super_read_only = 0, sync_binlog = 0;
    set persist_only skip_replica_start = 0; set persist max_connections = 77`,
  );
  trial.configure('b', 'rpl_semi_sync_slave_enabled = 1');
  trial.sql('c', `${table}; insert into shop.deed values ('only here')`);
  await trial.untilAnswer('b', 'select text from shop.deed', 'before');
  for (const end of servers) await end();

  const first = trial.run('b', 'promote', { KOI_SET_FIRST_HOST: 'b' });
  t.regex(first.said, /its server is a replica/);
  const before = trial.filesOf('b');
  for (const host of HOSTS) trial.run(host, 'start');
  trial.mustPromote('a');
  trial.write('a', 'later');
  await trial.untilInStep('a', 'b');
  await trial.untilHas('b', 'a');
  t.is(trial.rows('b'), 'before later');
  t.is(trial.filesOf('b'), before);
  t.notRegex(trial.said('b'), COPIES);
  t.is(trial.sql('b', 'select @@super_read_only, @@sync_binlog, @@max_connections'), '1\t1\t77');
  t.throws(() => trial.write('b', 'by root'), { message: /super-read-only/ });

  t.regex(
    trial.run('c', 'start').said,
    /contains databases that a copy would replace: shop\. Move/,
  );
  rmSync(join(trial.files.folder, 'c', 'data/shop'), { recursive: true });
  await trial.untilHas('c', 'a');
  t.is(trial.rows('c'), 'before later');
});

test('a replica without GTIDs is refused, and keeps its data', async (t) => {
  const trial = await MysqlTrial.openFor(t, MYSQL);
  const hosts = ['a', 'b'] as const;
  for (const [index, host] of hosts.entries()) {
    trial.configure(host, `server_id = ${index + 1}\nbind-address = *`);
  }
  const servers = await Promise.all(hosts.map((host) => trial.startByHand(host)));
  trial.sql(
    'a',
    'create user copier; grant replication slave on *.* to copier; create database shop',
  );
  const source = `source_host='${trial.network.addressOf('a')}', source_user='copier'`;
  trial.sql('b', `change replication source to ${source}, source_ssl=1; start replica`);
  await trial.untilAnswer('b', "show databases like 'shop'", 'shop');
  for (const end of servers) await end();
  trial.mustPromote('a');
  for (const _ of [1, 2]) t.regex(trial.run('b', 'start').said, /has no GTIDs: move its data away/);
  t.true(existsSync(join(trial.files.folder, 'b/data/shop')));
});

test('a password that is too long is refused, and a slow start is awaited', async (t) => {
  const trial = await MysqlTrial.openFor(t, MYSQL);
  const { folder } = trial.files;
  writeFileSync(join(folder, 'long'), 'x'.repeat(33));
  t.regex(
    trial.run('b', 'start', { KOI_SET_PASSWORD_FILE: join(folder, 'long') }).said,
    /allows at most 32 bytes/,
  );

  // Crash recovery and upgrades can take longer than a script has by default.
  const programs = join(folder, 'programs');
  mkdirSync(programs);
  for (const name of ['mysql', 'my_print_defaults']) {
    symlinkSync(join(MYSQL_PROGRAMS, name), join(programs, name));
  }
  const slow = `#!/bin/sh\ncase $* in *--port*) sleep 3 ;; esac\nexec '${MYSQL.server}' "$@"\n`;
  writeFileSync(join(programs, 'mysqld'), slow, { mode: 0o755 });
  trial.enter('a', [], { programs });
  t.is(trial.promote('a', { KOI_TIME: '3000' }).code, 0, trial.tell());
});

// It comes last, since the old primary may need a copy afterwards.
testWokenAgent(MYSQL);

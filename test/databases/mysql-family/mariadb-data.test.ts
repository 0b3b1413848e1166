// Tests what the agent `mariadb` does with the data of hosts: it keeps those of the cluster and those that are not the
// cluster's, and copies only what is missing.

import { execFileSync, spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { testAccounts } from './account-stories.ts';
import { testData } from './data-stories.ts';
import { testLogs } from './log-stories.ts';
import { PASSWORD } from './mysql-files.ts';
import { COPIES, MysqlTrial } from './mysql-trial.ts';
import { testWokenAgent } from './pause-stories.ts';
import { testMariadbRoutine, testRoutine } from './routine-stories.ts';
import { MARIADB } from './server-kind.ts';
import { settledTrial } from './shared-mysql-trial.ts';
import { testMariadbTakeovers, testTakeovers } from './takeover-stories.ts';

const test = skipIfMissing(anyTest.serial, MARIADB.missing);

testData(MARIADB);
testLogs(MARIADB);
testAccounts(MARIADB);
testRoutine(MARIADB);
testMariadbRoutine();
testTakeovers(MARIADB);
testMariadbTakeovers();

test('an old primary takes back what nobody has confirmed, or is copied, as an empty host is', async (t) => {
  const { trial, a, b, c } = await settledTrial(t, MARIADB);
  trial.write(a, '1');
  trial.network.unplug(a);
  await trial.beginAlone("insert into shop.deed values ('unknown to the others')");
  t.is(trial.rows(a), '1');
  trial.kill(a);
  trial.mustPromote(b);
  await trial.untilConfirmed(c);
  trial.network.plug(a);
  trial.write(b, '2');
  const before = trial.filesOf(a);
  const said = trial.said(a).length;
  await trial.untilHas(a, b);
  t.is(trial.rows(a), '1 2');
  t.is(trial.filesOf(a), before);
  t.notRegex(trial.said(a).slice(said), COPIES);

  await trial.untilInStep(a, b, c);
  t.is(trial.run(b, 'demote', { KOI_REASON: 'planned' }).code, 0);
  trial.mustPromote(a);
  // After a switchover, hosts are in sync before they follow the new primary.
  for (const host of [b, c]) await trial.untilConfirmed(host);
  await trial.untilInStep(a, b, c);
  trial.network.unplug(a);
  // MariaDB cannot take back a new table.
  await trial.beginAlone('create table shop.unknown (number int)');
  trial.kill(a);
  trial.mustPromote(c);
  await trial.untilConfirmed(b);
  trial.write(c, '3');
  trial.network.plug(a);
  trial.kill(b);
  trial.files.wipe(b);
  for (const host of [a, b]) {
    await trial.untilHas(host, c);
    t.is(trial.sql(host, 'show tables in shop'), 'deed');
    t.is(trial.rows(host), '1 2 3');
  }
});

test('replication made by hand continues without a copy, and other data are not overwritten', async (t) => {
  const trial = await MysqlTrial.openFor(t, MARIADB);
  for (const [index, host] of (['a', 'b'] as const).entries()) {
    trial.configure(host, `log_bin\nserver_id = ${index + 1}\nbind-address = *`);
  }
  const servers = await Promise.all(
    (['a', 'b', 'c'] as const).map((host) => trial.startByHand(host)),
  );
  const user =
    "create user copier@'%' identified by 'copier'; grant replication slave on *.* to copier@'%'";
  const table = 'create table shop.deed (text varchar(100) primary key)';
  trial.sql(
    'a',
    `${user}; create database shop; ${table}; insert into shop.deed values ('before')`,
  );
  const source = `master_host='${trial.network.addressOf('a')}', master_user='copier', master_password='copier'`;
  trial.sql('b', `change master to ${source}, master_use_gtid=slave_pos; start slave`);
  trial.sql('c', `create database shop; ${table}; insert into shop.deed values ('only here')`);
  await trial.untilAnswer('b', 'select text from shop.deed', 'before');
  for (const end of servers) await end();

  // As in a replica that was once made with mariadb-backup.
  writeFileSync(
    join(trial.files.folder, 'b/data/xtrabackup_binlog_info'),
    'bin.000001\t4\t0-1-1\n',
  );
  const before = trial.filesOf('b');
  for (const host of ['a', 'b', 'c'] as const) trial.run(host, 'start');
  trial.mustPromote('a');
  t.is(trial.rows('a'), 'before');
  trial.write('a', 'later');
  await trial.until('b follows a', () => trial.leader.set?.members.length === 2, ['a', 'b']);
  await trial.until('b has all rows', () => trial.rows('b') === 'before later', ['a', 'b']);
  t.is(trial.filesOf('b'), before);
  t.notRegex(trial.said('b'), COPIES);

  const { code, said } = trial.run('c', 'start');
  t.not(code, 0);
  t.regex(said, /contains databases that a copy would replace: shop\. Move them elsewhere/);
  const end = await trial.startByHand('c');
  t.is(trial.rows('c'), 'only here');
  await end();

  // A replica with a change of its own has such data, too.
  trial.configure('c', 'log_bin\nserver_id = 3');
  const endReplica = await trial.startByHand('c');
  trial.sql('c', `delete from shop.deed; change master to ${source}`);
  await endReplica();
  t.regex(
    trial.run('c', 'start').said,
    /has changes that a does not have \(0-3-1\): move its data away/,
  );
  trial.files.wipe('c');
  await trial.untilHas('c', 'a');
  t.is(trial.rows('c'), 'before later');
});

test('a copy that cannot be written ends with the cause, and is tried again', async (t) => {
  const trial = await MysqlTrial.openFor(t, MARIADB);
  trial.mustPromote('a');
  const data = join(trial.files.folder, 'b/data');
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=4m,uid=mysql,mode=700', 'tmpfs', data]);
  const hasFailed = () => /mbstream cannot write the copy .*No space left/.test(trial.said('b'));
  await trial
    .until('the copy fails', hasFailed, ['a', 'b'])
    .finally(() => execFileSync('umount', ['--lazy', data]));
  await trial.untilInStep('a', 'b');
  t.is(trial.sql('b', 'select @@read_only'), '1');
});

test('commits that the standbys received before they confirmed any do not wait forever', async (t) => {
  const { trial, a, b, c } = await settledTrial(t, MARIADB);
  const again = 'stop slave; set global rpl_semi_sync_slave_enabled=0; start slave';
  for (const host of [b, c]) trial.sql(host, again);
  // MariaDB lets the second one wait for the first, and all others for the second.
  const writers = ['1', '2', '3'].map((text) => {
    const statement = `insert into shop.deed values ('${text}')`;
    const [command = '', ...words] = trial.files.clientOf(a, statement);
    return spawn(command, words, { stdio: 'inherit' });
  });
  t.teardown(() => writers.map((writer) => writer.kill('SIGKILL')));
  await trial.until('they are confirmed', () => writers.every(({ exitCode }) => exitCode === 0));
  t.is(trial.rows(a), '1 2 3');
});

test('a standby that cannot read its relay log does not seal before it has fetched it again', async (t) => {
  const { trial, a, b } = await settledTrial(t, MARIADB);
  trial.sql(b, 'stop slave sql_thread');
  trial.write(a, 'first');
  const log = trial.lastRelayLog(b);
  await trial.until('b has the row', () => readFileSync(log, 'latin1').includes('first'), [a]);
  trial.kill(b);
  // Only the checksum shows this damage.
  writeFileSync(log, readFileSync(log, 'latin1').replaceAll('first', 'worst'), 'latin1');
  const alone = trial.run(b, 'start', { KOI_MASTER: '', KOI_MASTER_ADDRESS: '' });
  t.regex(alone.said, /cannot execute the relay log, so it will be fetched .* is damaged at byte/);
  trial.network.unplug(b);
  t.regex(
    trial.run(b, 'status', { KOI_SEAL: '1' }).said,
    new RegExp(`may have lost commits.* is waiting for ${a}`),
  );
  trial.network.plug(b);
  await trial.untilHas(b, a);
  t.is(trial.rows(b), 'first');
});

test('no role writes to a standby, even in a connection that is open already', async (t) => {
  const { trial, a, b } = await settledTrial(t, MARIADB);
  // As in a restored dump: only koi's user could grant this right.
  const restore = `set binlog_format = statement; update mysql.global_priv
    set priv = json_set(priv, '$.access', ${2 ** 33}) where user in ('inner', 'PUBLIC'); flush privileges`;
  trial.sql(
    a,
    'create role `inner`, `outer`; grant `inner` to `outer`; grant select on shop.* to public',
  );
  trial.sql(a, restore);
  const write = (text: string) => `set role \`outer\`; insert into shop.deed values ('${text}')`;
  await trial.untilAnswer(b, 'show grants for public', /READ_ONLY ADMIN/);
  const client = trial.begin(t, b, 'set role `outer`; do sleep(29)');
  const sleepers = "select count(*) from information_schema.processlist where info like 'do sl%'";
  await trial.untilAnswer(b, sleepers, '1');
  await trial.until('koi ends its connection', () => client.exitCode === 1);
  t.regex(trial.said(b), /revoking READ_ONLY ADMIN from `inner`/);
  t.throws(() => trial.sql(b, write('stray')), { message: /read-only option/ });
  const isRevoked = (host: Host) => trial.said(host).includes('from `PUBLIC`');
  await trial.until('all hosts have taken the right', () => HOSTS.every(isRevoked));
  trial.sql(a, write('wanted'));
});

test('no error shows a password, and one that is too long is refused', async (t) => {
  const { trial, a, b } = await settledTrial(t, MARIADB);
  const long = join(trial.files.folder, 'long');
  writeFileSync(long, 'hush'.repeat(25));
  const settings = { KOI_SET_PASSWORD_FILE: long };
  t.regex(trial.run(b, 'start', settings).said, /MariaDB replication allows at most 96 bytes/);
  // A server that runs already gets as far as the statement.
  trial.sql(b, 'stop slave; reset slave all');
  trial.run(b, 'status', { ...settings, KOI_SEAL: '1' });
  t.regex(
    trial.run(b, 'status', settings).said,
    /cannot make .* its replication source: error 1470/,
  );

  await trial.untilSettled();
  trial.sql(a, 'set sql_log_bin = 0; create user lonely');
  trial.sql(a, "alter user lonely identified by 'hush'");
  await trial.untilAnswer(b, 'show slave status', /hush/);
  await trial.until('b reports it', () => trial.said(b).includes('error 1396'), [b]);
  t.notRegex(trial.said(b) + JSON.stringify(trial.health(b).checks), /hush/);
});

test("users order neither copies nor commands of koi's client", async (t) => {
  const { trial, a, b, c } = await settledTrial(t, MARIADB);
  trial.sql(a, "create user guest identified by 'guest'; grant all on shop.* to guest");
  const login = ['mariadb', '--no-defaults', `--host=${trial.network.addressOf(a)}`];
  const order = (user: string, password: string, host: string) => {
    const statement = `do 'koi copy ${host} 4444 ${'0'.repeat(64)}', sleep(60)`;
    const words = [`--user=${user}`, `--password=${password}`, '-e', statement];
    return trial.network.start(c, 'env', ...login, ...words);
  };
  const asked =
    "select count(*) from information_schema.processlist where info like 'do _koi copy%'";
  order('guest', 'guest', c);
  await trial.untilAnswer(a, asked, '1');
  trial.run(a, 'status');
  const stranger = order('koi', PASSWORD, 'stranger');
  await trial.until('it is refused', () => stranger.exitCode === 1, [a]);
  t.is(trial.said(a), 'refusing to send a copy to a host that koi does not know yet\n');

  // The server ends this text at the backslash. The client does not, and takes the next text for its own command.
  const file = join(trial.files.folder, a, 'ran');
  const insert = `insert into shop.deed values ('y\\'), ('\n\\! touch ${file}\n')`;
  trial.sql(b, 'stop slave sql_thread');
  const hex = Buffer.from(insert).toString('hex');
  trial.sql(
    a,
    `set sql_mode = no_backslash_escapes; execute immediate convert(x'${hex}' using utf8)`,
  );
  const log = trial.lastRelayLog(b);
  await trial.until('b has the rows', () => readFileSync(log, 'latin1').includes(file), [a]);
  trial.kill(b);
  trial.run(b, 'start');
  t.false(existsSync(file));
  await trial.untilHas(b, a);
  t.is(trial.rows(b), trial.rows(a));
});

// It comes last, since the old primary may need a copy afterwards.
testWokenAgent(MARIADB);

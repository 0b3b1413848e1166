// What administrators, backups and applications do to a cluster. One cluster goes through all of it, and each test
// leaves it with all hosts in sync.
import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { COPIES, MysqlTrial } from './mysql-trial.ts';
import type { ServerKind } from './server-kind.ts';

let trial: MysqlTrial;

function switchOver(t: ExecutionContext, from: Host, to: Host): void {
  for (const action of ['before-demote', 'demote'] as const)
    t.is(trial.run(from, action, { KOI_REASON: 'planned' }).code, 0);
  trial.mustPromote(to);
}

const copies = () => HOSTS.map((host) => trial.said(host).split(COPIES).length).join();

function requireTls(): void {
  const [key, certificate] = ['key.pem', 'certificate.pem'].map((name) =>
    join(trial.files.folder, name),
  );
  const words = `req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout ${key} -out ${certificate}`;
  execFileSync('openssl', words.split(' '), { stdio: 'ignore' });
  execFileSync('chown', ['mysql', `${key}`]);
  for (const host of HOSTS)
    trial.configure(
      host,
      `ssl_key = ${key}\nssl_cert = ${certificate}\nrequire_secure_transport = ON`,
    );
}

/** Returns the directory of a lease that lasts only while a host's server answers this question with 1. */
function leaseWhile(t: ExecutionContext, host: Host, question: string): string {
  const directory = join(trial.files.folder, 'lease');
  const file = join(directory, 'lease');
  mkdirSync(directory);
  execFileSync('mkfifo', [file]);
  const answer = `echo "${trial.epoch + 1} 0 $("$@")"`;
  const script = `for _ in {1..9}; do { ${answer}; } >"$0"; sleep 0.05; done`;
  const keeper = spawn('bash', ['-c', script, file, ...trial.files.clientOf(host, question)]);
  t.teardown(() => keeper.kill());
  return directory;
}

export function testActs(kind: ServerKind): void {
  const test = skipIfMissing(anyTest.serial, kind.missing);
  const { replica } = kind;
  anyTest.after.always('remove', () => trial?.close());

  test('with `strict` and TLS required, the first standbys get their copies while a commit waits', async (t) => {
    trial = await MysqlTrial.open(kind, { synchronous: 'strict' });
    requireTls();
    for (const host of HOSTS) trial.configure(host, 'max_connections = 30\nevent_scheduler = OFF');
    trial.enter('a', [], { synchronous: 'off' });
    trial.mustPromote('a');
    trial.sql('a', 'create database shop; create table shop.deed (text varchar(100) primary key)');
    trial.enter('a', [], { synchronous: 'strict' });
    await trial.until(
      'commits wait',
      () => trial.sql('a', `select @@rpl_semi_sync_${kind.source}_enabled`) === '1',
      ['a'],
    );
    const { answer } = await trial.beginAlone("insert into shop.deed values ('early')");
    await trial.untilSettled();
    await answer;
    t.is(trial.rows('b'), trial.rows('a'));
    trial.sql('a', 'delete from shop.deed');
    for (const host of HOSTS) trial.enter(host);
  });

  test('A5: a lease that ends in the middle of a promotion keeps the server read-only', async (t) => {
    const [primary, standby] = await trial.untilSettled();
    // The promotion has to drop this account, for which MySQL admits the writes of administrators.
    trial.sql(primary, "create user 'koi-spare'");
    t.is(trial.run(primary, 'demote', { KOI_REASON: 'planned' }).code, 0);
    const isBefore = `select @@rpl_semi_sync_${kind.source}_enabled = 0`;
    const { said } = trial.promote(standby, { KOI_LEASE: leaseWhile(t, standby, isBefore) });
    t.regex(said, /its lease expired/);
    t.is(trial.sql(standby, 'select @@read_only'), '1');
    if (kind.agent === 'mysql') t.is(trial.sql(standby, 'select @@super_read_only'), '1');
    t.is(trial.sql(standby, isBefore), '0');
    trial.mustPromote(primary);
  });

  test('settings that somebody has changed are set back', async (t) => {
    const [primary, standby] = await trial.untilSettled();
    const start = `rpl_semi_sync_${kind.source}`;
    trial.sql(
      primary,
      `set global ${start}_timeout = 1000, global sync_binlog = 0, global ${start}_enabled = 0`,
    );
    trial.sql(standby, `set global ${replica}_exec_mode = IDEMPOTENT; stop ${replica}`);
    t.regex(
      trial.run(primary, 'status').said,
      /setting sync_binlog to 1, because koi controls this setting/,
    );
    t.is(
      trial.sql(primary, `select @@${start}_timeout > 1000, @@sync_binlog, @@${start}_enabled`),
      '1\t1\t1',
    );
    await trial.untilSettled();
    t.is(trial.sql(standby, `select @@${replica}_exec_mode`), 'STRICT');
  });

  test('a foreign replica may follow, but not confirm', async (t) => {
    const [primary] = await trial.untilSettled();
    trial.sql(primary, 'create user report; grant replication slave on *.* to report');
    const follow = () => {
      const socket = `--socket=${join(trial.files.folder, primary, 'socket')}`;
      const log = trial.sql(primary, 'show binary logs').split('\n').at(-1)?.split('\t')[0] ?? '';
      const words = [
        '--no-defaults',
        '--read-from-remote-server',
        '--stop-never',
        '--user=report',
        socket,
        log,
      ];
      const reader = spawn(kind.logReader, words, { stdio: 'ignore' });
      t.teardown(() => reader.kill());
      return reader;
    };
    const count =
      "select count(*) from information_schema.processlist where user = 'report' and command like 'Binlog%'";
    const plain = follow();
    await trial.untilAnswer(primary, count, '1');
    trial.run(primary, 'status');
    t.is(trial.sql(primary, count), '1');
    plain.kill();
    await trial.until(
      'it has left',
      () => trial.sql(primary, `drop table if exists shop.none; ${count}`) === '0',
      [primary],
    );

    trial.sql(primary, `set global init_connect = 'set @rpl_semi_sync_${replica} = 1'`);
    follow();
    await trial.untilAnswer(primary, count, '1');
    trial.sql(primary, "set global init_connect = ''");
    t.regex(
      await trial.untilCheck(primary, 'admits-other-replicas', 'warning'),
      /REPLICATION SLAVE from report/,
    );
    await trial.untilAnswer(primary, count, '0');
    trial.sql(primary, 'grant replication slave on *.* to report');
    await trial.untilCheck(primary, 'admits-other-replicas', 'passed');
  });

  test('FLUSH and MEMORY tables on standbys cost no copy, and a disabled event stays disabled', async (t) => {
    const [primary, standby, other] = await trial.untilSettled();
    const before = copies();
    const event = (name: string) =>
      `create event shop.${name} on schedule every 1 day do delete from shop.deed`;
    trial.sql(primary, `${event('runs')}; ${event('rests')}; alter event shop.rests disable`);
    trial.sql(primary, 'create table shop.visit (number int) engine = MEMORY');
    await trial.untilSettled();
    t.is(trial.run(other, 'stop').code, 0);
    await trial.untilSettled();
    t.is(trial.sql(other, 'select count(*) from shop.visit'), '0');
    for (const host of [standby, other]) trial.sql(host, 'flush privileges');
    trial.write(primary, 'after flush');
    await trial.untilSettled();
    trial.sql(standby, 'flush privileges');
    switchOver(t, primary, standby);
    await trial.untilSettled();
    t.is(
      trial.sql(
        standby,
        "select event_name from information_schema.events where status = 'ENABLED'",
      ),
      'runs',
    );
    t.regex(await trial.untilCheck(standby, 'has-safe-tables', 'failed'), /shop\.visit/);
    trial.sql(standby, 'drop event shop.runs; delete from shop.deed');
    switchOver(t, standby, primary);
    await trial.untilSettled();
    t.is(copies(), before);
  });

  test('standbys that a backup or a dump holds up take over with every byte', async (t) => {
    const [primary, stopped, locked] = await trial.untilSettled();
    const before = copies();
    trial.sql(stopped, `stop ${replica} sql_thread`);
    trial.begin(t, locked, 'lock tables shop.deed read; do sleep(29)');
    await trial.untilAnswer(
      locked,
      "select count(*) from information_schema.processlist where info like 'do sl%'",
      '1',
    );
    const domain = kind.agent === 'mariadb' ? 'set gtid_domain_id = 7;' : '';
    trial.sql(primary, `${domain} insert into shop.deed values ('one\r\ntwo')`);
    const bytes = trial.sql(primary, 'select hex(text) from shop.deed');
    await trial.untilCheck(stopped, 'sql-thread-runs', 'warning', [...HOSTS]);
    t.is(trial.leader.set?.members.length, 3);
    trial.kill(primary);
    // With both threads stopped, a plain start would delete the relay log.
    trial.sql(stopped, `stop ${replica}`);
    trial.mustPromote(locked);
    await trial.untilSettled();
    for (const host of HOSTS) t.is(trial.sql(host, 'select hex(text) from shop.deed'), bytes, host);
    t.is(copies(), before);
  });

  test('a delay is ended, and a source of its own does not keep the old primary from following', async (t) => {
    const [primary, delayed] = await trial.untilSettled();
    const { source } = kind;
    const change = kind.agent === 'mariadb' ? 'change master' : 'change replication source';
    trial.sql(delayed, `stop ${replica}; ${change} to ${source}_delay = 3600; start ${replica}`);
    const address = trial.network.addressOf(delayed);
    const login = `${source}_host = '${address}', ${source}_port = 1, ${source}_user = 'feed'`;
    const feed = {
      mariadb: `change master 'feed' to ${login}; start slave 'feed'`,
      mysql: `${change} to ${login} for channel 'feed'; start replica for channel 'feed'`,
    };
    trial.sql(primary, feed[kind.agent]);
    trial.write(primary, 'not delayed');
    t.true((await trial.untilCheck(primary, 'has-no-other-source', 'warning')).includes(address));
    await trial.untilSettled();
    t.regex(trial.said(delayed), /turning off the replication delay/);
    switchOver(t, primary, delayed);
    t.regex(trial.said(primary), /no longer replicates from/);
    await trial.untilSettled();
  });

  test('a table past the binary log fails a check, and a standby with a filter is copied', async (t) => {
    const [primary, standby] = await trial.untilSettled();
    trial.sql(primary, "set global init_connect = 'set sql_log_bin = 0'");
    t.regex(await trial.untilCheck(primary, 'logs-everything', 'failed'), /^init_connect turns/);
    trial.sql(primary, "set global init_connect = ''");
    await trial.untilCheck(primary, 'logs-everything', 'passed');
    trial.sql(primary, 'set sql_log_bin = 0; create table shop.unlogged (number int)');
    t.regex(
      await trial.untilCheck(primary, 'standbys-have-all-tables', 'failed'),
      /shop\.unlogged on/,
    );
    const restore = 'drop table shop.deed; create table shop.deed (text varchar(100) primary key)';
    trial.sql(primary, `set sql_log_bin = 0; drop table shop.unlogged; ${restore}`);
    const isOutdated = () => JSON.stringify(trial.health(primary).checks).includes('shop.deed on');
    await trial.until('the restored table is named', isOutdated, [primary]);
    trial.sql(primary, restore);

    await trial.untilSettled();
    const filter = (names: string) => {
      const change = {
        mariadb: `stop slave; set global replicate_ignore_table = '${names}'; start slave`,
        mysql: `stop replica; change replication filter replicate_ignore_table = (${names}); start replica`,
      };
      trial.sql(standby, change[kind.agent]);
    };
    const before = copies();
    filter('shop.deed');
    await trial.untilCheck(standby, 'replicates-everything', 'failed');
    trial.write(primary, 'filtered');
    await trial.until('it is copied', () => copies() !== before);
    t.regex(trial.said(standby), /a replication filter or a skip counter may have made/);
    await trial.untilSettled();
    t.regex(trial.rows(standby), /filtered/);
    await trial.untilCheck(primary, 'standbys-have-all-tables', 'passed');
  });

  test('the primary continues alone although waiting commits have used all connections', async (t) => {
    const [primary, ...standbys] = await trial.untilSettled();
    for (const host of standbys) trial.kill(host);
    const insert = (row: number) =>
      trial.begin(t, primary, `insert into shop.deed values (${row})`);
    const clients = Array.from({ length: 32 }, (_, row) => insert(row));
    const isFull = () => {
      try {
        trial.sql(primary, 'do 1');
      } catch (error) {
        return /Too many connections/.test(String(error));
      }
      // A client may have been refused because of a connection that has ended since.
      clients.push(insert(clients.length));
      return false;
    };
    await trial.until('all connections are used', isFull, []);
    await trial.until('all have ended', () => clients.every(({ exitCode }) => exitCode !== null), [
      primary,
    ]);
    t.true(clients.filter(({ exitCode }) => exitCode === 0).length > 20);
  });

  test('a restored dump and a new password lock koi out of nothing', async (t) => {
    const [primary, standby] = await trial.untilSettled();
    const table = kind.agent === 'mariadb' ? 'mysql.global_priv' : 'mysql.user';
    trial.sql(
      primary,
      `set binlog_format = statement; delete from ${table} where user like 'koi%'; flush privileges`,
    );
    const accounts = "select count(*) from mysql.user where user = 'koi'";
    await trial.until('they are back', () =>
      HOSTS.every((host) => trial.sql(host, accounts) === `${HOSTS.length + 1}`),
    );
    writeFileSync(join(trial.files.folder, 'password'), 'another\n');
    await trial.untilSettled();
    trial.kill(standby);
    await trial.untilSettled();
    trial.write(primary, 'new password');
    for (const host of HOSTS) await trial.untilCheck(host, 'logs-in-to-peers', 'passed');
    await trial.untilHas(standby, primary);
    t.regex(trial.rows(standby), /new password/);
  });

  test('after a reset of the binary log, the next primary has every confirmed row', async (t) => {
    const [primary, away, next] = await trial.untilSettled();
    trial.kill(away);
    await trial.untilInStep(primary, next);
    const position = (host: Host) => Number(trial.dataOf(host).split('.')[1]);
    const before = position(primary);
    trial.sql(primary, kind.reset);
    const client = trial.begin(t, primary, "insert into shop.deed values ('after the reset')");
    await trial.until('it is confirmed', () => client.exitCode === 0, [primary, next]);
    await trial.untilSettled();
    t.regex(trial.said(primary), /the binary log was reset outside of koi/);
    t.true(position(primary) > before, 'koi would not count a host that has less than before');
    trial.kill(primary);
    trial.mustPromote(away);
    t.regex(trial.rows(away), /after the reset/);
  });
}

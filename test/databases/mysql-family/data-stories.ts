// The tests of data that the agents `mariadb` and `mysql` must both pass.
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { takeRebuildStep } from '../../programs/setup/rebuilding/host-step.ts';
import { MysqlTrial } from './mysql-trial.ts';
import type { ServerKind } from './server-kind.ts';
import { settledTrial } from './shared-mysql-trial.ts';

const LOGS_EVERYTHING = `general_log = 1
general_log_file = general.log
slow_query_log = 1
slow_query_log_file = slow.log
long_query_time = 0
performance_schema = ON
performance_schema_consumer_events_statements_current = ON
performance_schema_consumer_events_statements_history_long = ON`;

export function testData(kind: ServerKind): void {
  const test = skipIfMissing(anyTest.serial, kind.missing);

  test('after a power cut of all hosts, standbys that may have lost rows wait for the last primary', async (t) => {
    const { trial, a, b, c } = await settledTrial(t, kind);
    // A standby that has executed everything just continues.
    trial.cutPower(b);
    const { code, said } = trial.run(b, 'start');
    t.is(code, 0, said);
    trial.write(a, '0');
    await trial.untilHas(b, a);

    for (const host of [b, c]) trial.sql(host, `stop ${kind.replica} sql_thread`);
    trial.write(a, '1');
    for (const host of HOSTS) trial.cutPower(host);
    trial.master = '';
    // A standby confirms rows that are not on its disk yet.
    for (const host of [b, c]) {
      const log = trial.lastRelayLog(host);
      truncateSync(log, statSync(log).size - 100);
      trial.run(host, 'start');
    }
    t.regex(trial.promote(b).said, new RegExp(`wait(s|ing) for ${a}`));
    trial.run(a, 'start');
    await trial.until('b has fetched the row', () => {
      if (trial.promote(b).code === 0) return true;
      // The search continues, as it does with koi.
      trial.leader.seek(false);
      return false;
    });
    t.is(trial.rows(b), '0 1');
  });

  test('a takeover ends the running server, removes accounts that lock koi out, and logs no password', async (t) => {
    const trial = await MysqlTrial.openFor(t, kind);
    for (const host of HOSTS) trial.configure(host, LOGS_EVERYTHING);
    await trial.startByHand('a');
    const old = trial.files.serverOf('a');
    const address = trial.network.addressOf('a');
    trial.sql('a', `create user ''@'${address}'; create user ''@'%'`);
    await trial.settle();
    t.true(trial.said('a').includes(`which is running without koi: process ${old}`));
    t.not(trial.files.serverOf('a'), old);
    t.true(trial.said('a').includes(`removing the anonymous account for ${address}`));
    t.is(trial.sql('b', "select host from mysql.user where user = '' and host <> ''"), '%');
    for (const host of HOSTS) {
      const data = join(trial.files.folder, host, 'data');
      const logs = readdirSync(data).filter((name) => /\.log$|^koi-(bin|relay)|^binlog/.test(name));
      t.true(logs.includes('general.log'));
      for (const name of logs) {
        t.notRegex(readFileSync(join(data, name), 'latin1'), /# secret/, `${host}: ${name}`);
      }
      const history = 'select sql_text from performance_schema.events_statements_history_long';
      t.notRegex(trial.sql(host, `${history} where sql_text like '%secret%'`), /# secret/, host);
    }
  });

  test('a server that has run without koi is refused until somebody vouches for its data', async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    const runByHand = async (statement: string) => {
      trial.run(b, 'stop');
      const stop = await trial.startByHand(b);
      trial.sql(b, statement);
      await stop();
      return trial.run(b, 'start');
    };
    const files = trial.filesOf(b);
    const afterReading = await runByHand('select * from shop.deed');
    t.not(afterReading.code, 0);
    rmSync(/rm (\S+);/.exec(afterReading.said)?.[1] ?? '');
    await trial.untilSettled();
    t.is(trial.filesOf(b), files);
    const { code, said } = await runByHand("insert into shop.deed values ('only here')");
    t.not(code, 0);
    t.regex(said, /without koi.*run koi-setup rebuild-standby/);
    t.not(trial.run(b, 'start').code, 0);
    rmSync(/rm (\S+);/.exec(said)?.[1] ?? '');
    await trial.untilSettled();
    t.is(trial.rows(b), 'only here');
    trial.sql(a, 'truncate shop.deed');
  });

  test('a server that has run without koi is refused even if its configuration has GTIDs', async (t) => {
    const trial = await MysqlTrial.openFor(t, kind);
    trial.configure(
      'b',
      'log_bin = own\nloose-gtid_mode = ON\nloose-enforce_gtid_consistency = ON',
    );
    await trial.settle();
    trial.run('b', 'stop');
    const stop = await trial.startByHand('b');
    trial.sql('b', "set sql_log_bin = 0; insert into shop.deed values ('only here')");
    await stop();
    t.regex(trial.run('b', 'start').said, /without koi, and may have changes/);
    const discard = (isWarned: boolean) =>
      takeRebuildStep(kind.agent, trial.files.settingsOf('b'), 'discard', isWarned);
    t.regex(discard(false).said, /may have changes that no other host has/);
    t.like(discard(true), { code: 0 });
    await trial.untilSettled();
    t.is(trial.rows('b'), '');
  });

  test('a binary log that is named after the host keeps its name on a renamed host', async (t) => {
    const trial = await MysqlTrial.openFor(t, kind);
    const rename = (name: string) => {
      // MariaDB takes the name from its pid file, which is named after the host by default.
      trial.configure('b', `log_bin\npid_file = ${name}.pid`);
      trial.enter('b', ['unshare', '--uts', 'sh', '-c', 'hostname "$0" && exec "$@"', name]);
    };
    rename('old');
    await trial.settle();
    trial.write('a', 'before');
    await trial.untilHas('b', 'a');
    const files = trial.filesOf('b');
    trial.cutPower('b');
    rename('new');
    await trial.untilSettled();
    t.regex(trial.sql('b', 'select @@log_bin_basename'), /\/old-bin$/);
    t.deepEqual([trial.rows('b'), trial.filesOf('b')], ['before', files]);
  });

  test("a failed primary's stop ends a server that was started in its place", async (t) => {
    const { trial, b } = await settledTrial(t, kind);
    trial.run(b, 'stop');
    t.teardown(await trial.startByHand(b));
    t.is(trial.run(b, 'stop', { KOI_IS_PROMOTED: '1', KOI_REASON: 'failure' }).code, 0);
    t.throws(() => trial.sql(b, 'select 1'));
    // Nothing was changed, so the next test may use these data.
    rmSync(join(trial.files.folder, b, 'data/koi.started'));
  });

  test('a standby that cannot start names the command for a copy', async (t) => {
    const { trial, b } = await settledTrial(t, kind);
    trial.run(b, 'stop');
    const data = join(trial.files.folder, b, 'data');
    writeFileSync(join(data, 'ibdata1'), 'damaged');
    t.regex(trial.run(b, 'start').said, /run koi-setup rebuild-standby/);
    for (const name of readdirSync(data)) rmSync(join(data, name), { recursive: true });
    await trial.untilSettled();
  });

  test('a rebuild saves the local writes of a standby that no status has seen', async (t) => {
    const { trial, b } = await settledTrial(t, kind);
    const take = (step: 'inspect' | 'discard') =>
      takeRebuildStep(kind.agent, trial.files.settingsOf(b), step).said;
    const unlock = kind.agent === 'mysql' ? 'set global super_read_only = 0;' : '';
    const [command = '', ...words] = trial.files.clientOf(
      b,
      `${unlock} insert into shop.deed values ('only here')`,
    );
    const password = readFileSync(join(trial.files.folder, 'password'), 'utf8').trimEnd();
    // On a standby of MariaDB, not even root may write.
    execFileSync(command, [...words, '--user=koi'], {
      env: { ...process.env, MYSQL_PWD: password },
    });
    trial.run(b, 'stop');
    take('discard');
    await trial.untilSettled();
    t.is(trial.rows(b), '');
    const { saved }: { saved: string[] } = JSON.parse(take('inspect'));
    t.true(saved.some((log) => readFileSync(log, 'latin1').includes('only here')));
    for (const log of saved) rmSync(log);
  });

  test('standbys follow again after a seal, and keep received commits when they crash', async (t) => {
    const { trial, a, b, c } = await settledTrial(t, kind);
    // The master was silent for a moment, and stays master.
    for (const host of [b, c]) trial.run(host, 'status', { KOI_SEAL: '1' });
    for (const host of [b, c]) trial.run(host, 'status');
    trial.write(a, '1');
    for (const host of [b, c]) await trial.untilHas(host, a);

    trial.sql(
      a,
      'create event shop.daily on schedule every 1 day starts now() + interval 1 day do do 1',
    );
    for (const host of [b, c]) await trial.untilHas(host, a);
    for (const host of [b, c]) trial.sql(host, `stop ${kind.replica} sql_thread`);
    trial.write(a, '2');
    for (const host of HOSTS) trial.kill(host);
    trial.master = '';
    for (const host of [b, c]) trial.run(host, 'start');
    // As if the agent had died before it has read the relay log.
    writeFileSync(`${trial.recordOf(b)}.agent/unprepared`, '');
    t.is(trial.run(b, 'status', { KOI_SEAL: '1' }).code, 92);
    trial.run(b, 'start');
    const host = trial.rows(b) === '1 2' ? b : c;
    trial.mustPromote(host);
    t.is(trial.rows(host), '1 2');
    const event = 'select status, definer from information_schema.events';
    await trial.until('the event runs', () => trial.sql(host, event).startsWith('ENABLED'), [b, c]);
    t.is(trial.sql(host, event), 'ENABLED\troot@localhost');
  });

  test('a standby finds its relay log by the configured index, and does not seal if it cannot', async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    const restartBehind = async (row: string, lines: string) => {
      trial.sql(b, `stop ${kind.replica} sql_thread`);
      trial.write(a, row);
      const hasRow = () => readFileSync(trial.lastRelayLog(b), 'latin1').includes(row);
      await trial.until('b has the row', hasRow, [a]);
      trial.kill(b);
      trial.configure(b, lines);
      return trial.run(b, 'start', { KOI_MASTER: '', KOI_MASTER_ADDRESS: '' });
    };
    const index = join(trial.files.folder, b, 'relay.list');
    const { code, said } = await restartBehind('first', `relay_log_index = ${index}`);
    t.is(code, 0, said);
    t.regex(said, /cannot execute the relay log, .*relay\.list does not list/);
    trial.network.unplug(b);
    t.regex(trial.run(b, 'status', { KOI_SEAL: '1' }).said, /may have lost commits/);
    trial.network.plug(b);
    await trial.untilSettled();

    t.is((await restartBehind('second', '')).code, 0);
    await trial.untilAnswer(b, 'select count(*) from shop.deed', '2');
  });

  test("a copy replaces only the server's own files, wherever they are", async (t) => {
    const { trial, a, c } = await settledTrial(t, kind);
    const [data, outside] = [
      join(trial.files.folder, c, 'data'),
      join(trial.files.folder, c, 'logs'),
    ];
    trial.write(a, '1');
    trial.kill(c);
    for (const directory of [outside, join(data, 'backups')]) mkdirSync(directory);
    const foreign = ['dump.sql', 'shop/export.csv', 'backups/monday.tar', '../logs/bin.000001'];
    for (const name of [...foreign, '../logs/bin.000002']) writeFileSync(join(data, name), 'kept');
    writeFileSync(join(outside, 'list.index'), `${outside}/bin.000002\n`);
    execFileSync('chown', ['-R', 'mysql', outside]);
    cpSync(join(data, 'shop/deed.ibd'), join(data, 'saved/deed.ibd'));
    execFileSync('chown', ['-R', 'mysql', join(data, 'saved')]);
    symlinkSync(outside, join(data, 'linked'));
    trial.configure(c, 'log_bin = linked/new\nlog_bin_index = linked/list');
    writeFileSync(join(data, 'koi.role'), `${trial.value} broken \n`);
    await trial.untilSettled();
    t.is(trial.rows(c), '1');
    for (const name of foreign) t.is(readFileSync(join(data, name), 'utf8'), 'kept', name);
    const saved = readdirSync(data).find((name) => name.includes('saved'));
    t.true(existsSync(join(data, `${saved}/deed.ibd`)));
    t.false(existsSync(join(outside, 'bin.000002')));
    t.regex(trial.said(c), /they may still be needed: .*backups, .*dump\.sql, .*shop\/export\.csv/);
    for (const name of ['shop/export.csv', `${saved}`])
      rmSync(join(data, name), { recursive: true });
  });

  test('a standby that does not follow at a switchover fetches the rest from the old primary', async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    trial.sql(b, `stop ${kind.replica} io_thread`);
    trial.write(a, '1');
    t.is(trial.run(a, 'demote', { KOI_REASON: 'planned' }).code, 0);
    trial.mustPromote(b);
    t.is(trial.rows(b), '1');
    // The old primary must not wait for confirmations of the commits that it executes as a standby.
    await trial.untilConfirmed(a);
    trial.write(b, '2');
    await trial.untilHas(a, b);

    // Only a standby shuts down cleanly, as an upgrade needs it.
    const shutdowns = (host: Host) =>
      readFileSync(trial.files.logOf(host), 'utf8').split(/Shutdown complete\b/).length;
    for (const [host, more] of [
      [a, 1],
      [b, 0],
    ] as const) {
      const before = shutdowns(host);
      t.is(trial.run(host, 'stop', { KOI_REASON: 'planned' }).code, 0);
      t.is(shutdowns(host), before + more, host);
    }
    trial.master = '';
  });

  test('a replica is not taken over if only its relay log has a transaction', async (t) => {
    const trial = await MysqlTrial.openFor(t, kind);
    const isMariadb = kind.agent === 'mariadb';
    const gtids = isMariadb
      ? 'log_bin\nlog_slave_updates'
      : 'gtid_mode = ON\nenforce_gtid_consistency = ON';
    for (const [index, host] of HOSTS.entries())
      trial.configure(host, `${gtids}\nserver_id = ${index + 1}\nbind-address = *`);
    const ends = await Promise.all(HOSTS.map((host) => trial.startByHand(host)));
    trial.sql(
      'c',
      "create user copier identified by 'copier'; grant replication slave on *.* to copier",
    );
    const { source, replica } = kind;
    const login = `${source}_host = '${trial.network.addressOf('c')}', ${source}_user = 'copier',
      ${source}_password = 'copier'`;
    const change = isMariadb
      ? `change master to ${login}, master_use_gtid = slave_pos`
      : `change replication source to ${login}, source_auto_position = 1, source_ssl = 1`;
    for (const host of ['a', 'b'] as const) {
      trial.sql(host, `${change}; start ${replica}`);
      await trial.untilAnswer(host, 'show grants for copier', /REPLICATION SLAVE/);
    }
    // An administrator makes a the primary, although b has received more from the old one.
    trial.sql('a', `stop ${replica}; reset ${replica} all`);
    trial.sql('b', `stop ${replica} sql_thread`);
    trial.sql('c', 'create database last_words');
    const data = join(trial.files.folder, 'b/data');
    const hasIt = () =>
      readdirSync(data).some(
        (name) =>
          /relay.*\.\d+$/.test(name) &&
          readFileSync(join(data, name), 'latin1').includes('last_words'),
      );
    await trial.until('b has received it', hasIt, []);
    await Promise.all(ends.map((end) => end()));
    trial.mustPromote('a');
    for (const _ of ['first', 'again'])
      t.regex(trial.run('b', 'start').said, /has received changes that a does not have/);
    t.true(hasIt());
  });

  test('a file that only root can read prevents a takeover, but not a later start', async (t) => {
    const trial = await MysqlTrial.openFor(t, kind);
    const main = join(trial.files.folder, 'a/my.cnf');
    const directory = join(trial.files.folder, 'a/conf.d');
    const included = join(directory, 'own.cnf');
    mkdirSync(directory);
    writeFileSync(included, '[mysqld]\nmax_connections = 77\n');
    trial.configure('a', `skip-log-bin\n!includedir ${directory}/\r`);
    await trial.startByHand('a');
    const old = trial.files.serverOf('a');
    for (const file of [main, directory, included]) {
      const { mode } = statSync(file);
      chmodSync(file, mode & 0o700);
      for (const action of ['start', 'promote'] as const) {
        const { code, said } = trial.run('a', action);
        t.not(code, 0);
        t.true(said.includes(`mysql, which cannot read ${file}: give that user read access`), said);
      }
      chmodSync(file, mode);
    }
    t.is(trial.files.serverOf('a'), old);
    trial.mustPromote('a');
    t.is(trial.sql('a', 'select @@max_connections, @@log_bin'), '77\t1');

    chmodSync(included, 0o600);
    trial.cutPower('a');
    trial.master = '';
    const { code, said } = trial.run('a', 'start');
    t.is(code, 0, said);
    t.regex(said, /warning: .* cannot read .*own\.cnf/);
    t.is(trial.sql('a', 'select @@max_connections'), '151');
  });

  test('a host is refused if it would lack data as a standby, or lose its own', async (t) => {
    const trial = await MysqlTrial.openFor(t, kind);
    trial.files.wipe('b');
    trial.configure('b', `innodb_undo_directory = ${join(trial.files.folder, 'b/data/')}`);
    t.is(trial.run('b', 'start').said, '');
    trial.configure('b', 'innodb-log-group-home-dir = /srv/redo');
    t.regex(
      trial.run('b', 'start').said,
      /remove innodb-log-group-home-dir from the configuration/,
    );
    const end = await trial.startByHand('c');
    trial.sql('c', 'create database test; create table test.own (number int)');
    await end();
    t.regex(trial.run('c', 'start', { KOI_VALUE: 'cluster' }).said, /a copy would replace: test\./);
    t.regex(trial.run('c', 'dry-run').said, /^refused: .* a copy would replace: test\./);
    t.regex(trial.run('a', 'dry-run').said, /^kept: /);
    trial.configure('a', `${kind.replica}_skip_errors = 1062`);
    t.regex(trial.run('a', 'start').said, /remove \w+_skip_errors=1062/);
    const version = /Ver (\d+\.\d+)/.exec(execFileSync(kind.server, ['--version']).toString())?.[1];
    trial.configure('c', `[mysqld-${version}]\r\nloose-binlog_ignore_db = "shop"\r`);
    t.regex(trial.run('c', 'start').said, /remove loose-binlog_ignore_db=shop from/);
  });
}

// Obstacles to a takeover. These tests use the shared cluster.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { fillDirectory } from '../../programs/agents/full-directory.ts';
import { HOSTS } from '../../programs/agents/replicated-trial.ts';
import { MARIADB, type ServerKind } from './server-kind.ts';
import { settledTrial } from './shared-mysql-trial.ts';

const FORMAT = 'select @@global.binlog_format';
const SLEEPERS = "select count(*) from information_schema.processlist where info like 'do sl%'";

/** The statements that add and remove rules for passwords which koi's own does not satisfy, and two backups. */
const WORDS = {
  mariadb: {
    demand: "install soname 'simple_password_check'",
    relent: "uninstall soname 'simple_password_check'",
    backups: ['backup stage start; backup stage block_commit', 'flush tables with read lock'],
  },
  mysql: {
    demand: "install component 'file://component_validate_password'",
    relent: "uninstall component 'file://component_validate_password'",
    backups: ['lock instance for backup', 'lock instance for backup; flush tables with read lock'],
  },
} as const;

export function testTakeovers(kind: ServerKind): void {
  const test = skipIfMissing(anyTest.serial, kind.missing);
  const { demand, relent, backups } = WORDS[kind.agent];

  test('T1, T2: neither backups nor rules for passwords stop a takeover or a restart', async (t) => {
    const { trial, a, b, c } = await settledTrial(t, kind);
    const accounts = "select user from mysql.user where user like 'koi-%' order by 1";
    const others = HOSTS.filter((host) => host !== b).map((host) => `koi-${host}`);
    await trial.until('b has the accounts', () => trial.sql(b, accounts) === others.join('\n'));
    trial.sql(a, demand);
    for (const [index, host] of [b, c].entries()) {
      trial.begin(t, host, `${backups[index]}; do sleep(29)`);
      await trial.untilAnswer(host, SLEEPERS, '1');
    }
    trial.kill(a);
    trial.mustPromote(b);
    t.notRegex(trial.run(c, 'master-changed').said, /follow: /);
    trial.write(b, '1');
    t.is(trial.run(a, 'start').code, 0, trial.said(a));
    await trial.untilSettled();
    await trial.until('a has new accounts', () => trial.sql(a, accounts).includes(`koi-${b}`));
    t.is(trial.run(b, 'demote', { KOI_REASON: 'planned' }).code, 0);
    trial.mustPromote(a);
    await trial.untilSettled();
    if (kind.agent === 'mariadb') t.is(trial.sql(a, 'select @@strict_password_validation'), '1');
    trial.sql(a, relent);
  });

  test('T1: a switchover needs no room in /run', async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    const server = trial.files.serverOf(a);
    for (const host of HOSTS) t.teardown(fillDirectory(`${trial.recordOf(host)}.agent`));
    t.is(trial.run(a, 'demote', { KOI_REASON: 'planned' }).code, 0);
    trial.mustPromote(b);
    await trial.untilSettled();
    trial.write(b, '1');
    t.is(trial.files.serverOf(a), server);
    for (const host of HOSTS) t.notRegex(trial.said(host), /ENOSPC/);
  });

  test('T4: a switchover is declined while a large transaction is open', async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    const batch = `begin; insert into shop.deed
      with recursive up (n) as (select 1 union all select n + 1 from up where n < 500)
      select concat(x.n, ' ', y.n) from up x, up y where y.n <= 202; do sleep(29)`;
    trial.begin(t, a, batch);
    await trial.untilAnswer(a, SLEEPERS, '1');
    const { code, said } = trial.run(a, 'before-demote', {
      KOI_REASON: 'planned',
      KOI_SUCCESSOR: b,
    });
    trial.sql(a, `kill ${trial.sql(a, SLEEPERS.replace('count(*)', 'id'))}`);
    t.is(code, 94, said);
    t.regex(said, /has changed 101000 rows/);
  });

  test('T6: a primary whose tmpdir is full keeps its role, and a check names the directory', async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    const directory = join(trial.files.folder, b, 'temporary');
    mkdirSync(directory);
    execFileSync('chown', ['mysql', directory]);
    trial.configure(b, `tmpdir = ${directory}`);
    t.is(trial.run(b, 'stop').code, 0);
    await trial.untilSettled();
    t.is(trial.run(a, 'demote', { KOI_REASON: 'planned' }).code, 0);
    trial.mustPromote(b);
    await trial.untilSettled();
    execFileSync('mount', [
      '-t',
      'tmpfs',
      '-o',
      'size=4k,nr_inodes=1,mode=1777',
      'tmpfs',
      directory,
    ]);
    try {
      t.regex(await trial.untilCheck(b, 'writes-temporary-files', 'warning'), /temporary is full/);
      t.is(trial.run(b, 'status').code, 90);
      t.deepEqual(
        trial
          .health(b)
          .checks.filter(({ result }) => result === 'failed')
          .map(({ name }) => name),
        [],
      );
      trial.write(b, '1');
    } finally {
      execFileSync('umount', ['--lazy', directory]);
    }
  });
}

/** MySQL has ROW by default, and no `max_statement_time`. */
export function testMariadbTakeovers(): void {
  const test = skipIfMissing(anyTest.serial, MARIADB.missing);

  test('with ROW, a standby restarts during a session with a temporary table, also after a failover', async (t) => {
    const { trial, a, b, c } = await settledTrial(t, MARIADB);
    trial.kill(a);
    trial.mustPromote(b);
    await trial.untilSettled();
    const job = `set binlog_format = ROW;
      create temporary table shop.work (text text); insert into shop.work values ('sum');
      do sleep(300); insert into shop.deed select text from shop.work`;
    trial.begin(t, b, job);
    await trial.untilAnswer(b, SLEEPERS, '1');
    await trial.untilHas(c, b);
    const before = trial.filesOf(c);
    trial.kill(c);
    await trial.untilSettled();
    trial.sql(b, `kill query ${trial.sql(b, SLEEPERS.replace('count(*)', 'id'))}`);
    await trial.untilAnswer(c, 'select text from shop.deed', 'sum');
    t.is(trial.filesOf(c), before);
  });

  test('a standby that has lost a temporary table is copied only when that session has ended', async (t) => {
    const { trial, a, c } = await settledTrial(t, MARIADB);
    trial.sql(a, 'create table shop.result (text text)');
    const use = 'insert into shop.result select text from shop.work; do sleep(1);';
    const job = `create temporary table shop.work (text text); insert into shop.work values ('sum');`;
    const client = trial.beginAs(t, a, 'root', job + use.repeat(300));
    await trial.untilCheck(c, 'survives-a-restart', 'warning');
    const before = trial.filesOf(c);
    trial.kill(c);
    await trial.until('the copy waits', () =>
      /temporary table that connection/.test(trial.said(c)),
    );
    t.is(trial.filesOf(c), before);
    client.kill();
    await trial.untilSettled();
    t.not(trial.filesOf(c), before);
  });

  test("a standby's planned stop waits for a short-lived temporary table", async (t) => {
    const { trial, a, c } = await settledTrial(t, MARIADB);
    const before = trial.filesOf(c);
    trial.begin(
      t,
      a,
      `create temporary table shop.work (text text); insert into shop.work values ('sum');
      do sleep(2); insert into shop.deed select text from shop.work`,
    );
    await trial.untilAnswer(c, "show global status like 'slave_open_temp_tables'", /\t1$/);
    t.is(trial.run(c, 'stop', { KOI_REASON: 'planned' }).code, 0);
    await trial.untilSettled();
    t.is(trial.rows(c), 'sum');
    t.is(trial.filesOf(c), before);
  });

  test("a dead primary's temporary table prevents no restart", async (t) => {
    const { trial, a, b, c } = await settledTrial(t, MARIADB);
    trial.begin(t, a, 'create temporary table shop.work (text text); do sleep(300)');
    await trial.untilCheck(c, 'survives-a-restart', 'warning');
    trial.kill(a);
    trial.mustPromote(b);
    await trial.untilSettled();
    const open = "show global status like 'slave_open_temp_tables'";
    t.deepEqual(
      [b, c].map((host) => trial.sql(host, open).split('\t')[1]),
      ['0', '0'],
    );
  });

  test("binlog_format is the owner's choice", async (t) => {
    const { trial, a } = await settledTrial(t, MARIADB);
    t.is(trial.sql(a, FORMAT), 'MIXED');
    trial.sql(a, 'set global binlog_format = ROW');
    await trial.untilSettled();
    t.is(trial.sql(a, FORMAT), 'ROW');
    trial.sql(a, 'set global binlog_format = MIXED');
  });

  test('a time limit for statements ends no copy', async (t) => {
    const { trial, a, c } = await settledTrial(t, MARIADB);
    trial.sql(a, 'set global max_statement_time = 0.3');
    trial.kill(c);
    writeFileSync(join(trial.files.folder, c, 'data/koi.role'), `${trial.value} broken \n`);
    await trial.untilHas(c, a);
    trial.sql(a, 'set global max_statement_time = 0');
    const log = `${trial.recordOf(a)}.agent/backup.log`;
    const why = `${trial.said(a)}${existsSync(log) ? readFileSync(log, 'utf8') : ''}`;
    t.notRegex(trial.said(c), /incomplete|did not send a copy/, why);
  });
}

// Ordinary work on a healthy cluster, which koi must not make worse. These tests use the shared cluster.
import { execFileSync } from 'node:child_process';
import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { PASSWORD } from './mysql-files.ts';
import type { MysqlTrial } from './mysql-trial.ts';
import { MARIADB, MYSQL, type ServerKind } from './server-kind.ts';
import { settledTrial } from './shared-mysql-trial.ts';

const PLANNED = { KOI_REASON: 'planned' };
const SLEEPERS = "select count(*) from information_schema.processlist where state = 'User sleep'";

async function switchOver(
  t: ExecutionContext,
  trial: MysqlTrial,
  from: Host,
  to: Host,
): Promise<void> {
  t.is(trial.run(from, 'demote', PLANNED).code, 0);
  trial.mustPromote(to);
  await trial.untilSettled();
}

/** It changes with each copy and each restart. */
function serversOf(trial: MysqlTrial): readonly number[] {
  return HOSTS.map((host) => trial.files.serverOf(host));
}

export function testRoutine(kind: ServerKind): void {
  const test = skipIfMissing(anyTest.serial, kind.missing);

  test('a switchover leaves no MyISAM update half done, and changes no event', async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    const servers = serversOf(trial);
    trial.sql(
      a,
      `set names latin1 collate latin1_bin, time_zone = '+02:00', sql_mode = 'ANSI';
      create event shop.daily on schedule every 1 day starts '2037-01-01' do set @sign = 'ü';
      create table shop.page (n int primary key, seen int) engine = MyISAM;
      insert into shop.page values (1, 0), (2, 0), (3, 0), (4, 0), (5, 0), (6, 0)`,
    );
    const definition = trial.sql(a, 'show create event shop.daily');
    await trial.untilSettled();
    trial.begin(t, a, 'update shop.page set seen = 1 + sleep(1)');
    await trial.untilAnswer(a, SLEEPERS, '1');
    const { code, said } = trial.run(a, 'before-demote', { ...PLANNED, KOI_SUCCESSOR: b });
    t.is(code, 94, said);
    t.regex(said, /may be changing shop\.page/);
    await switchOver(t, trial, a, b);
    for (const host of HOSTS) t.is(trial.sql(host, 'select sum(seen) from shop.page'), '6');
    await trial.until('it runs', () => trial.sql(b, 'show events in shop').includes('ENABLED'));
    t.is(trial.sql(b, 'show create event shop.daily'), definition);
    t.deepEqual(serversOf(trial), servers);
    t.is(trial.sql(b, 'select @@max_binlog_size >> 20, @@max_relay_log_size >> 20'), '64\t16');
  });

  test("a reader's lock on a row gives way to a takeover", async (t) => {
    const { trial, a, b } = await settledTrial(t, kind);
    trial.write(a, 'old');
    await trial.untilSettled();
    trial.begin(t, b, 'begin; select * from shop.deed lock in share mode; do sleep(29)');
    await trial.untilAnswer(b, SLEEPERS, '1');
    trial.sql(a, "set binlog_format = row; update shop.deed set text = 'new'");
    trial.kill(a);
    trial.mustPromote(b);
    t.is(trial.rows(b), 'new');
    t.regex(trial.said(b), /disconnecting the clients whose locks are blocking this standby/);
  });
}

export function testMariadbRoutine(): void {
  const test = skipIfMissing(anyTest.serial, MARIADB.missing);

  test('temporary tables cost no copy, neither on a standby nor in a switchover', async (t) => {
    const { trial, a, b } = await settledTrial(t, MARIADB);
    const servers = serversOf(trial);
    trial.write(a, '1');
    await trial.untilSettled();
    const report = `set @text = '1'; create temporary table shop.sums
      select text, rand() share from shop.deed where text in (@text${", 'other'".repeat(600)});
      create index shares on shop.sums (share); truncate shop.sums`;
    trial.sql(b, report);
    // Many drivers turn autocommit off.
    trial.sql(
      b,
      `set autocommit = 0; set statement max_statement_time = 60 for create temporary table shop.sums
      select text from shop.deed; savepoint one; insert into shop.sums values ('2'); rollback to one; rollback`,
    );
    await trial.untilSettled();
    trial.begin(t, b, `${report}; do sleep(29)`);
    await trial.untilAnswer(b, SLEEPERS, '1');
    await switchOver(t, trial, a, b);
    // This session of a primary logs the end of its temporary table only after a rollback.
    const rows = 'insert into shop.deed select seq from shop.seq_2_to_30000';
    trial.begin(t, b, `${report}; begin; ${rows}; do sleep(29)`);
    await trial.untilAnswer(b, SLEEPERS, '1');
    await switchOver(t, trial, b, a);
    t.deepEqual(serversOf(trial), servers);
  });

  test('after a FLUSH, koi reads only the end of the binary log', async (t) => {
    const { trial, a, b } = await settledTrial(t, MARIADB);
    const servers = serversOf(trial);
    const [file = '', offset] = trial.sql(b, 'show master status').split('\t');
    trial.write(a, '1');
    await trial.untilSettled();
    for (let looks = 0; looks < 2; looks += 1) trial.run(b, 'status');
    // A reader that gets to this place would fail.
    const log = openSync(join(trial.files.folder, b, 'data', file), 'r+');
    writeSync(log, Buffer.alloc(19), 0, 19, Number(offset));
    closeSync(log);
    trial.sql(b, 'flush privileges; flush local binary logs');
    trial.write(a, '2');
    await trial.untilSettled();
    t.deepEqual(serversOf(trial), servers);
  });

  test('an account that has just got all rights cannot write to the demoted primary', async (t) => {
    const { trial, a, b } = await settledTrial(t, MARIADB);
    const as = (user: string, statement: string) => {
      const [command = '', ...words] = trial.files.clientOf(a, statement);
      const env = { ...process.env, MYSQL_PWD: user === 'koi' ? PASSWORD : '' };
      execFileSync(command, [...words, `--user=${user}`], { env, stdio: 'pipe' });
    };
    as('koi', 'create user mighty@localhost; grant all on *.* to mighty@localhost');
    t.is(trial.run(a, 'demote', PLANNED).code, 0);
    t.throws(() => as('mighty', "insert into shop.deed values ('lost')"), {
      message: /ERROR 1290/,
    });
    trial.mustPromote(b);
    await trial.untilSettled();
    trial.sql(b, 'drop user mighty@localhost');
  });
}

export function testMysqlRoutine(): void {
  const test = skipIfMissing(anyTest.serial, MYSQL.missing);

  test('no copy leaves a MyISAM table empty, and no standby opens for administrators', async (t) => {
    const { trial, a, b, c } = await settledTrial(t, MYSQL);
    const logOf = (host: Host) => join(trial.files.folder, host, 'statements');
    trial.sql(b, `set global general_log_file = '${logOf(b)}', global general_log = 1`);
    trial.configure(c, `general_log_file = ${logOf(c)}\ngeneral_log = 1`);
    trial.sql(
      a,
      `create table shop.country (code char(2)) engine = MyISAM; create table shop.unused like shop.country;
      insert into shop.country values ('se')`,
    );
    process.kill(trial.agentOf(b), 'SIGKILL');
    trial.kill(c);
    writeFileSync(join(trial.files.folder, c, 'data/koi.role'), `${trial.value} broken \n`);
    t.regex(await trial.untilCheck(c, 'repair', 'failed'), /would leave shop\.country empty/);
    await trial.until('c has left', () => trial.leader.set?.members.includes(c) === false);
    trial.sql(a, 'alter table shop.country engine = InnoDB');
    await trial.untilSettled();
    t.is(trial.sql(c, 'select code from shop.country'), 'se');
    for (const host of [b, c]) {
      const statements = readFileSync(logOf(host), 'latin1');
      t.true(statements.includes('show replica status'), "the log has koi's statements");
      t.false(statements.includes('super_read_only = 0'), host);
      trial.sql(host, 'set global general_log = 0');
    }
    trial.configure(c, 'general_log = 0');
  });
}

// An aged MariaDB or MySQL, and its ordinary work.
import { appendFileSync, statSync } from 'node:fs';
import { until, WAIT_MAX } from '@koi/lib/base/until.fixture';
import type { ServerKind } from '../../mysql-family/server-kind.ts';
import { triedMysql } from '../databases/tried-mysql.ts';
import {
  ACCOUNT_COUNT,
  type AgedDatabase,
  type AgedSite,
  CLERK,
  numbered,
  outputOf,
  TABLE_COUNT,
} from './aged-site.ts';

/** With a binary log, only the second line lets an application create triggers. */
const CONFIGURATION = 'event_scheduler = ON\nlog_bin_trust_function_creators = 1\n';

/** The share of `max_binlog_size` that a full log has at least. */
const FULL = 0.85;

const SCHEMA = [
  'create table counted (n int primary key)',
  `insert into counted values ${numbered(10_000, (n) => `(${n})`)}`,
  'create table sale (id int primary key, amount int)',
  'insert into sale select n, n % 97 from counted',
  'create table audit (sale int, amount int)',
  'create trigger audited after update on sale for each row insert into audit values (new.id, new.amount)',
  'create view turnover as select amount, count(*) sales from sale group by amount',
  'create procedure raise_prices() update sale set amount = amount + 1 where id <= 200',
  'create table import (n int primary key, text text)',
  'create table page (n int primary key, hits int) engine = myisam',
  'insert into page select n, 0 from counted where n <= 1000',
  'create table basket (n int primary key) engine = memory',
  // These two store nothing, but log two small events for each row, as small commits would.
  'create table visit (n int primary key, text char(200)) engine = blackhole',
  'create table trail like visit',
  'create trigger traced after insert on visit for each row insert into trail values (new.n, new.text)',
  // The event fails if it loses its collation.
  'set names utf8mb4 collate utf8mb4_unicode_ci',
  'create table tally (name varchar(20) primary key, n int) collate utf8mb4_unicode_ci',
  "insert into tally values ('open', 0)",
  `create event count_up on schedule every 1 second do
    begin set @name = 'open'; update tally set n = n + 1 where name = @name; end`,
  ...numbered(TABLE_COUNT, (n) => `create table tenant${n} (id int primary key, name char(20))`),
];

/** koi's own accounts differ between the hosts on purpose. */
const ACCOUNTS = `select user, host, plugin, hex(authentication_string) from mysql.user where user not like 'koi%'
  order by 1, 2; select * from mysql.db order by user, host, db`;

async function untilEventRuns(site: AgedSite, primary: string): Promise<void> {
  const count = () => site.work(primary, 'select n from tally');
  const before = await count();
  await site.koi.untilTrue('the scheduled event runs', async () => (await count()) !== before);
}

const JOBS: AgedDatabase['jobs'] = {
  migration: ({ site, primary, tag }) =>
    site.work(
      primary,
      `alter table sale add note${tag} int default ${tag}, algorithm = copy`,
      `create index by_note${tag} on sale (note${tag})`,
      `create table sum${tag} as select * from turnover`,
      `create trigger checked${tag} before insert on sum${tag} for each row set new.sales = abs(new.sales)`,
      `rename table sum${tag} to summary${tag}`,
      `alter table sale drop note${tag}`,
    ),
  async batch({ site, primary, tag }) {
    // With ROW, a standby of MariaDB searches the whole table for each row of the update.
    await site.work(
      primary,
      `create table staging${tag} (n int, text varchar(40))`,
      `insert into staging${tag} select a.n * b.n, concat('row', a.n) from counted a, counted b where b.n <= 3`,
      `update staging${tag} set text = upper(text)`,
      `drop table staging${tag}`,
      'create temporary table chosen as select n from counted where n <= 100',
      'insert into basket select n from chosen',
      'update page set hits = hits + 1 where n in (select n from basket)',
      'delete from basket',
      'call raise_prices()',
    );
    await untilEventRuns(site, primary);
  },
  async accounts({ site, primary, tag }) {
    const user = `guest${tag}`;
    await site.ask(primary, `create user ${user}`, `grant all on shop.* to ${user}`);
    await site.askAs(user, primary, 'call raise_prices()');
    await site.ask(
      primary,
      `alter user ${user} identified by 'new'`,
      `revoke drop on shop.* from ${user}`,
    );
  },
  async housekeeping({ site, primary, standby }) {
    await site.work(primary, 'optimize table sale, page', 'analyze table audit');
    await site.ask(standby, 'flush privileges', 'flush tables', 'flush error logs');
  },
  report: ({ site, standby }) =>
    site.work(
      standby,
      'create temporary table sums as select * from turnover',
      'start transaction with consistent snapshot',
      'select count(*) from request',
      'select sleep(2)',
      'select count(*) from sale join sums using (amount)',
      'commit',
    ),
  async reload({ site, tag }) {
    for (const host of site.members) {
      const setting = `long_query_time = ${10 + tag}`;
      appendFileSync(site.pathOf(host, 'my.cnf'), `${setting}\n`);
      await site.ask(host, `set global ${setting}`);
    }
  },
};

async function fillLogs(site: AgedSite, primary: string): Promise<void> {
  const wanted = FULL * Number(await site.ask(primary, 'select @@max_binlog_size'));
  const sizeOn = (host: string) =>
    Number(site.servers.ask(host, 'show binary logs').split('\n').at(-1)?.split('\t')[1]);
  if (site.members.every((host) => sizeOn(host) >= wanted)) return;
  for (const host of site.members) await site.ask(host, 'flush local binary logs');
  const grow = async () => {
    await site.ask(
      primary,
      'set binlog_format = row',
      "insert into visit select n, repeat('x', 200) from counted where n <= 5000",
    );
    return sizeOn(primary) >= wanted;
  };
  await until(grow, { what: 'the binary log is nearly full', limit: 5 * WAIT_MAX });
  await site.untilReplayed(primary);
  site.note(`the binary logs have ${site.members.map(sizeOn).join(', ')} bytes`);
}

export function agedMysql(kind: ServerKind): AgedDatabase {
  const isMariadb = kind.agent === 'mariadb';
  const dumper = isMariadb ? 'mariadb-dump' : `${kind.client}dump`;
  const text = 'x'.repeat(4_000);
  return {
    access: triedMysql(kind),
    mayLose: 'non-innodb-tables',
    ping: 'select 1',
    readOnly: /^ERROR 1290 /,
    tooMany: /Too many connections/,
    // The values are in the statements, as in a dump, so they cross the link with each binlog_format.
    load: [
      'truncate import',
      'begin',
      ...numbered(
        15,
        (part) =>
          `insert into import values ${numbered(100, (n) => `(${100 * part + n}, '${text}')`)}`,
      ),
    ],
    commit: 'commit',
    jobs: JOBS,
    furnish(folder, purpose) {
      const size = purpose === 'week' ? 'max_binlog_size = 32M\n' : '';
      const plugin = isMariadb ? 'plugin_load_add = ha_blackhole\n' : '';
      appendFileSync(`${folder}/my.cnf`, `${CONFIGURATION}${plugin}${size}`);
    },
    async age(site, primary) {
      const users = numbered(ACCOUNT_COUNT, (n) => `user${n}`);
      await site.ask(
        primary,
        `create user ${CLERK}, ${users}`,
        `grant all on shop.* to ${CLERK}`,
        `grant select on shop.* to ${users}`,
      );
      await site.work(primary, ...SCHEMA);
      // After a power cut, MySQL's old primary needs a copy, which koi refuses with a MyISAM table.
      if (!isMariadb && site.purpose === 'bench')
        await site.work(primary, 'alter table page engine = innodb');
    },
    fillLogs,
    copyMark: (site, host) => statSync(site.pathOf(host, 'data/shop')).ino,
    async dump(site, host) {
      const login = ['--no-defaults', '--user=root', `--socket=${site.pathOf(host, 'socket')}`];
      const options =
        '--single-transaction --routines --events --skip-comments --skip-extended-insert'.split(
          ' ',
        );
      if (!isMariadb) options.push('--set-gtid-purged=OFF');
      const dump = await outputOf(dumper, ...login, ...options, 'shop');
      // A standby marks each event that it has got from a primary.
      return (
        dump.replaceAll(/DISABLE ON (SLAVE|REPLICA)/g, 'DISABLE') + site.servers.ask(host, ACCOUNTS)
      );
    },
    async quiesce(site, primary) {
      await untilEventRuns(site, primary);
      await site.work(primary, 'alter event count_up disable');
    },
  };
}

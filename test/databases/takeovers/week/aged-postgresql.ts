// An aged PostgreSQL, and its ordinary work.
import { execFileSync } from 'node:child_process';
import { appendFileSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { asPostgres, BIN } from '../../postgresql/postgres-files.ts';
import { TRIED_POSTGRESQL } from '../databases/tried-postgresql.ts';
import { ACCOUNT_COUNT, type AgedDatabase, CLERK, numbered, TABLE_COUNT } from './aged-site.ts';
import {
  backUp,
  dumpAll,
  furnishArchive,
  restore,
  TABLESPACE,
  untilArchived,
} from './postgresql-backup.ts';

/** With these, an import of 24 MB is like one of 3 GB with the defaults. */
const SMALL_WAL = 'min_wal_size = 4MB\nmax_wal_size = 8MB\nwal_keep_size = 8MB\n';

const SCHEMA = [
  'create table sale (id serial primary key, amount int) tablespace large',
  'insert into sale (amount) select n % 97 from generate_series(1, 10000) n',
  'create table audit (sale int, amount int)',
  `create function audit() returns trigger language plpgsql
    as $$ begin insert into audit values (new.id, new.amount); return new; end $$`,
  'create trigger audited after update on sale for each row execute function audit()',
  'create materialized view turnover as select amount, count(*) sales from sale group by amount',
  'create table import (n int, text text) tablespace large',
  "select lo_from_bytea(0, 'a picture')",
  'create table tenant (id int primary key, name char(20)) partition by list (id)',
  ...numbered(
    TABLE_COUNT,
    (n) => `create table tenant${n} partition of tenant for values in (${n})`,
  ),
];

const JOBS: AgedDatabase['jobs'] = {
  migration: ({ site, primary, tag }) =>
    site.work(
      primary,
      'begin',
      `alter table sale add note${tag} float default random()`,
      `create table summary${tag} as select * from turnover`,
      'select pg_sleep(1)',
      'commit',
      `create index concurrently on sale (note${tag})`,
      `alter table sale drop note${tag}`,
    ),
  batch: ({ site, primary, tag }) =>
    site.work(
      primary,
      `create unlogged table staging${tag} as select n from generate_series(1, 30000) n`,
      `create temporary table chosen as select n from staging${tag} where n <= 100`,
      // Each block is a savepoint.
      `do $$ declare one int; begin for one in select n from chosen loop
        begin update sale set amount = amount + 1 where id = one; exception when unique_violation then null; end;
      end loop; end $$`,
      `drop table staging${tag}`,
      'refresh materialized view turnover',
    ),
  async accounts({ site, primary, tag }) {
    const user = `guest${tag}`;
    await site.ask(primary, `create role ${user} login in role ${CLERK}`);
    await site.askAs(user, primary, 'update sale set amount = amount + 1 where id = 1');
    await site.ask(primary, `alter role ${user} password 'new'`, `revoke ${CLERK} from ${user}`);
  },
  async housekeeping({ site, primary }) {
    await site.work(
      primary,
      'vacuum full sale',
      'reindex table concurrently sale',
      'vacuum analyze audit',
    );
    await site.ask(primary, 'vacuum full pg_class', 'checkpoint');
  },
  // The replay of the new view has to wait for the report.
  report: ({ site, primary, standby }) =>
    Promise.all([
      site.work(
        standby,
        'begin isolation level repeatable read',
        'select count(*) from turnover',
        'select pg_sleep(2.5)',
        'commit',
      ),
      site.work(primary, 'select pg_sleep(0.5)', 'refresh materialized view turnover'),
    ]),
  async reload({ site, tag }) {
    for (const host of site.members) {
      appendFileSync(
        site.pathOf(host, 'configuration/postgresql.conf'),
        `work_mem = ${4_096 + tag}\n`,
      );
      await site.ask(host, 'select pg_reload_conf()');
    }
  },
};

export const AGED_POSTGRESQL: AgedDatabase = {
  access: TRIED_POSTGRESQL,
  ownDisk: TABLESPACE,
  mayLose: 'unlogged-tables',
  ping: 'select 1',
  readOnly: /in a read-only transaction/,
  tooMany: /slots are reserved|too many clients/,
  load: [
    'truncate import',
    'begin',
    "insert into import select n, repeat('x', 1900) from generate_series(1, 12000) n",
    // A real import lasts for several checkpoints, which remove WAL.
    'checkpoint',
  ],
  commit: 'commit',
  jobs: JOBS,
  furnish(folder, purpose) {
    const isSmall = purpose === 'week';
    const backups = join(folder, '../backups');
    execFileSync('install', ['-d', '-o', 'postgres', backups, join(folder, TABLESPACE)]);
    appendFileSync(
      join(folder, 'configuration/postgresql.conf'),
      furnishArchive(backups) + (isSmall ? SMALL_WAL : ''),
    );
    const rules = join(folder, 'configuration/pg_hba.conf');
    writeFileSync(
      rules,
      `local shop all trust\nlocal replication all peer\n${readFileSync(rules, 'utf8')}`,
    );
    const options = [
      '--no-sync',
      '--data-checksums',
      '--auth=peer',
      `--wal-segsize=${isSmall ? 2 : 16}`,
    ];
    asPostgres(`${BIN}/initdb`, ...options, join(folder, 'data'));
  },
  async age(site, primary) {
    site.servers.ask(primary, 'create role root login superuser');
    await site.ask(
      primary,
      `create role ${CLERK} login in role pg_checkpoint`,
      `alter database shop owner to ${CLERK}`,
      `create tablespace large owner ${CLERK} location '${site.pathOf(TABLESPACE)}'`,
      ...numbered(ACCOUNT_COUNT, (n) => `create role user${n} login`),
    );
    await site.work(primary, ...SCHEMA);
    const rules = numbered(
      ACCOUNT_COUNT,
      (n) => `host shop user${n} 198.51.100.0/24 scram-sha-256\n`,
    );
    for (const host of [...site.koi.others(primary), primary]) {
      appendFileSync(site.pathOf(host, 'configuration/pg_hba.conf'), rules.join(''));
      await site.ask(host, 'select pg_reload_conf()');
    }
  },
  async fillLogs(site, primary) {
    const isFull =
      "select sum(size) >= pg_size_bytes(current_setting('max_wal_size')) from pg_ls_waldir()";
    await site.koi.untilTrue('the WAL has its full size', async () => {
      await site.work(primary, 'insert into audit values (0, 0)');
      return (await site.ask(primary, 'select pg_switch_wal()', isFull)) === 'true';
    });
    await untilArchived(site, primary);
  },
  copyMark: (site, host) => statSync(site.pathOf(host, 'data/base')).ino,
  dump: (site, host) => dumpAll(site.pathOf(host, 'sockets')),
  archive: { backUp, restore },
};

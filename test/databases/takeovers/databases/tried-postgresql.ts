// PostgreSQL in the run, and how its conditions are brought about.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import { Client } from 'pg';
import { signalProcess } from '../../../daemons/cluster/host-processes.ts';
import { POSTGRESQL } from '../../common/postgresql.ts';
import { asPostgres, BIN } from '../../postgresql/postgres-files.ts';
import { runSql } from '../../postgresql/run-sql.ts';
import type { POSTGRESQL_CONDITIONS } from '../plan/condition-list.ts';
import type { Begin, ConditionScene } from '../site/condition-scene.ts';
import { expectLoss, type Session } from '../site/server-access.ts';
import { FULL_DISKS, filled, held, type TriedDatabase } from './tried-database.ts';

/** Only checkpoints write dirty pages. Little WAL is kept, since it is in memory, and a rewind copies all of it. */
const CONFIGURATION = `max_prepared_transactions = 5
bgwriter_lru_maxpages = 0
wal_keep_size = 96MB
min_wal_size = 32MB
`;

/** One for each condition, so that two do not block each other. They are in the database that koi's sessions use. */
const TABLES = ['batch', 'job', 'promised', 'locked', 'sales', 'pages', 'bulk'];

const SAVEPOINTS = `do $$ begin for step in 1..100 loop
  begin insert into batch values ('step'); exception when unique_violation then null; end;
end loop; end $$`;

/** Nine of these rows fill a page. */
function insertPages(table: string, pages: number): string {
  return `insert into ${table} select repeat('x', 850) from generate_series(1, ${9 * pages})`;
}

async function processOf({ site }: ConditionScene, host: string, type: string): Promise<number> {
  return Number(
    await site.ask(host, `select pid from pg_stat_activity where backend_type = '${type}'`),
  );
}

/** Waits until these hosts have replayed all that the primary has written. */
async function untilReplayed({ site, primary }: ConditionScene, hosts: readonly string[]) {
  const end = await site.ask(primary, 'select pg_current_wal_flush_lsn()');
  const question = `select coalesce(pg_last_wal_replay_lsn() >= '${end}', true) or not pg_is_in_recovery()`;
  for (const host of hosts)
    await until(async () => (await site.ask(host, question)) === 'true', { every: 50 });
}

/** Changes a file of the configuration, and reloads it. `undo` must keep koi's own changes. */
function edited(
  name: string,
  edit: (text: string) => string,
  undo: (text: string) => string,
): Begin {
  return async (scene, hosts) => {
    for (const host of hosts) {
      const file = scene.site.pathOf(host, `configuration/${name}`);
      const apply = (change: (text: string) => string): void => {
        writeFileSync(file, change(readFileSync(file, 'utf8')));
        const server = scene.site.serverOf(host);
        if (server !== undefined) signalProcess(server, 'SIGHUP');
      };
      apply(edit);
      scene.atLift(() => apply(undo));
    }
  };
}

function configured(line: string): Begin {
  return edited(
    'postgresql.conf',
    (text) => `${text}${line}\n`,
    (text) => text.replace(`${line}\n`, ''),
  );
}

const RULE = 'host shop shop all trust\n';

/** The next checkpoint has 15 s of work. */
const dirtyPages: Begin = async (scene, hosts) => {
  await scene.site.ask(scene.primary, insertPages('pages', 1_000));
  if (!hosts.includes(scene.primary)) {
    // A standby's checkpoint needs one of the primary.
    await scene.site.ask(scene.primary, 'checkpoint');
    await untilReplayed(scene, hosts);
  }
  for (const host of hosts)
    await scene.slowDown(await processOf(scene, host, 'checkpointer'), 'pwrite64', 15);
};

const CONDITIONS: Readonly<Record<keyof typeof POSTGRESQL_CONDITIONS, Begin>> = {
  async savepoints(scene) {
    const { site, primary } = scene;
    await scene.hold(primary, 'begin', SAVEPOINTS);
    // Then each server's next start begins inside the transaction.
    await site.ask(primary, 'checkpoint');
    await untilReplayed(scene, site.members);
    for (const host of site.members) if (host !== primary) await site.ask(host, 'checkpoint');
  },
  'long-transaction': held('begin', insertPages('job', 50)),
  'prepared-transaction': held(
    'begin',
    'lock table promised',
    insertPages('promised', 1),
    "prepare transaction 'promised'",
  ),
  async 'table-lock'(scene, hosts) {
    const mode = hosts.includes(scene.primary) ? 'access exclusive' : 'row exclusive';
    await held('begin', `lock table locked in ${mode} mode`)(scene, hosts);
  },
  backup: held("select pg_backup_start('nightly', true)"),
  'other-work-mem': configured('work_mem = 8MB'),
  async 'slow-checkpoint'(scene, hosts) {
    await dirtyPages(scene, hosts);
    for (const host of hosts) await scene.begin(host, 'checkpoint');
  },
  'dirty-pages': dirtyPages,
  // The replay reads WAL page by page, so this is 12 s of work.
  async 'slow-replay'(scene, hosts) {
    for (const host of hosts)
      await scene.slowDown(await processOf(scene, host, 'startup'), 'pread64', 10);
    await scene.site.ask(scene.primary, insertPages('bulk', 1_200));
  },
  // More than a segment of WAL waits behind it.
  async report(scene, hosts) {
    await configured('max_standby_streaming_delay = -1')(scene, hosts);
    await held('begin', 'select count(*) from sales')(scene, hosts);
    const segment = [insertPages('sales', 1), 'select pg_switch_wal()'];
    await scene.site.ask(scene.primary, 'truncate sales', ...segment, ...segment);
  },
  'no-rule-of-access': edited(
    'pg_hba.conf',
    (text) => text.replace(RULE, ''),
    (text) => `${text}${RULE}`,
  ),
  'read-only-default': configured('default_transaction_read_only = on'),
  // VACUUM FULL takes such locks, and the standbys replay them.
  'catalog-lock': held('begin', 'lock table pg_proc'),
  'roles-lock': held('begin', 'lock table pg_authid'),
  'wal-disk-full': filled((site, host) => site.pathOf(host, 'wal')),
  ...FULL_DISKS,
};

async function connect(folder: string, user?: string): Promise<Session> {
  const login = { user: user ?? 'root', database: user === undefined ? 'postgres' : 'shop' };
  const client = new Client({ host: join(folder, 'sockets'), ...login });
  await client.on('error', expectLoss).connect();
  return {
    ask: async (text) => `${(await client.query({ text, rowMode: 'array' })).rows[0]?.[0] ?? ''}`,
    close: () => client.connection.stream.destroy(),
  };
}

export const TRIED_POSTGRESQL: TriedDatabase = {
  database: POSTGRESQL,
  driver: { name: 'pg', settings: ['{ connectionTimeoutMillis: 2000, query_timeout: 3000 }'] },
  idFile: 'data/postmaster.pid',
  conditions: CONDITIONS,
  furnish(folder) {
    appendFileSync(join(folder, 'configuration/postgresql.conf'), CONFIGURATION);
    const places = ['--waldir', join(folder, 'wal/main'), join(folder, 'data')];
    asPostgres(`${BIN}/initdb`, '--no-sync', '--data-checksums', '--auth=peer', ...places);
    return ['data', 'wal'];
  },
  async prepare(folder) {
    const tables = TABLES.map(
      (name) => `create table ${name} (text text) with (autovacuum_enabled = off)`,
    );
    runSql(join(folder, 'sockets'), ['create role root login superuser', ...tables].join(';'));
  },
  connect,
  async tidy(session) {
    const prepared = await session.ask('select gid from pg_prepared_xacts');
    if (prepared !== '') await session.ask("rollback prepared 'promised'");
    await session.ask(`truncate ${TABLES.join(', ')}`);
  },
};

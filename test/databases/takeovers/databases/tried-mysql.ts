// MariaDB and MySQL in the run, and how their conditions are brought about.
import { execFileSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { createConnection } from 'mysql2/promise';
import { mysqlFamily } from '../../common/mysql-family.ts';
import type { ServerKind } from '../../mysql-family/server-kind.ts';
import type { MYSQL_CONDITIONS } from '../plan/condition-list.ts';
import type { Begin } from '../site/condition-scene.ts';
import { expectLoss, type Session } from '../site/server-access.ts';
import { changed, FULL_DISKS, filled, held, type TriedDatabase } from './tried-database.ts';

/** One for each condition, so that two do not block each other. */
const TABLES = ['batch', 'job', 'promised', 'locked', 'sales', 'bulk'];

function insert(table: string, value = '0'): string {
  return `insert into ${table} (amount) select ${value}`;
}

function repeated(count: number, statementOf: (step: number) => string): string {
  return Array.from({ length: count }, (_, step) => statementOf(step)).join(';');
}

function changedSetting(name: string, value: string): Begin {
  return changed(`set global ${name} = ${value}`, `set global ${name} = default`);
}

/** On the primary it locks out all others. A standby allows only a lock for reading. */
function locked(table: string): Begin {
  return (scene, hosts) =>
    held(`lock tables ${table} ${hosts.includes(scene.primary) ? 'write' : 'read'}`)(scene, hosts);
}

function conditionsOf({
  agent,
}: ServerKind): Readonly<Record<keyof typeof MYSQL_CONDITIONS, Begin>> {
  const isMariadb = agent === 'mariadb';
  return {
    savepoints: held(
      'begin',
      repeated(100, (step) => `savepoint step${step}; ${insert('batch')}`),
    ),
    'long-transaction': held(
      'begin',
      repeated(100, () => insert('job')),
    ),
    'prepared-transaction': held(
      "xa start 'promised'",
      insert('promised'),
      "xa end 'promised'",
      "xa prepare 'promised'",
    ),
    'temporary-table': held('create temporary table scratch (amount int)', insert('scratch')),
    'other-sort-buffer': changedSetting('sort_buffer_size', '1048576'),
    // Administrators skip it, so only the application is turned away.
    'failing-init-connect': changedSetting('init_connect', "'call audit.login()'"),
    // Each statement sleeps only on these hosts, which makes 12 s of work.
    async 'slow-replay'(scene, hosts) {
      const places: string[] = [];
      for (const host of hosts) places.push(await scene.site.ask(host, 'select @@datadir'));
      const pause = `sleep(0.2 * (@@datadir in ('${places.join("', '")}')))`;
      await scene.site.ask(
        scene.primary,
        'set binlog_format = statement',
        repeated(60, () => insert('bulk', pause)),
      );
    },
    async report(scene, hosts) {
      await held('begin', 'select count(*) from sales')(scene, hosts);
      await scene.site.ask(scene.primary, 'truncate sales');
    },
    async 'table-lock'(scene, hosts) {
      await locked('locked')(scene, hosts);
      if (!hosts.includes(scene.primary)) await scene.site.ask(scene.primary, insert('locked'));
    },
    'catalog-lock': locked(isMariadb ? 'mysql.global_priv' : 'mysql.user'),
    backup: isMariadb
      ? held('backup stage start', 'backup stage block_ddl')
      : held('lock instance for backup'),
    // It may have to wait for the replay.
    async dump(scene, hosts) {
      for (const host of hosts) await scene.begin(host, 'flush tables with read lock');
    },
    'tmp-disk-full': filled((site, host) => site.pathOf(host, 'tmp')),
    ...FULL_DISKS,
  };
}

async function connect(folder: string, user = 'root'): Promise<Session> {
  const login = { socketPath: join(folder, 'socket'), user, database: 'shop' };
  const connection = await createConnection({
    ...login,
    multipleStatements: true,
    rowsAsArray: true,
  });
  connection.on('error', expectLoss);
  return {
    async ask(statement) {
      const [rows] = await connection.query(statement);
      const [row] = Array.isArray(rows) ? rows : [];
      return Array.isArray(row) ? `${row[0]}` : '';
    },
    close: () => connection.destroy(),
  };
}

export function triedMysql(kind: ServerKind): TriedDatabase {
  return {
    database: mysqlFamily(kind),
    driver: { name: 'mysql2', settings: ['{ connectTimeout: 2000 }', '{ timeout: 3000 }'] },
    idFile: 'pid',
    conditions: conditionsOf(kind),
    furnish(folder) {
      execFileSync('install', ['-d', '-o', 'mysql', join(folder, 'tmp')]);
      appendFileSync(join(folder, 'my.cnf'), `tmpdir = ${join(folder, 'tmp')}\n`);
      return ['data', 'tmp'];
    },
    async prepare(folder) {
      const columns = '(id int auto_increment primary key, amount int)';
      const session = await connect(folder);
      for (const name of TABLES) await session.ask(`create table ${name} ${columns}`);
      session.close();
    },
    connect,
    async tidy(session) {
      if ((await session.ask('xa recover')) !== '') await session.ask("xa rollback 'promised'");
    },
  };
}

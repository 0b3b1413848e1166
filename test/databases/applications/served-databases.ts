// The differences between the databases that applications are tried with.
import { type Missing, missingProgram } from '@koi/lib/base/needs.fixture';
import type { Database } from '../common/database.ts';
import { mysqlFamily } from '../common/mysql-family.ts';
import { POSTGRESQL } from '../common/postgresql.ts';
import { PLAIN_PASSWORD, redis } from '../common/redis.ts';
import { MARIADB } from '../mysql-family/server-kind.ts';
import { recommendedProxy } from './applications-page.ts';
import {
  type ClientLibrary,
  MARIADB_CLIENTS,
  POSTGRESQL_CLIENTS,
  REDIS_CLIENTS,
} from './client-libraries.ts';

export interface ServedDatabase extends Database {
  readonly proxy: string;
  readonly clients: readonly ClientLibrary[];
  readonly longStatement: string;
  /** A host's file, and the line in it that makes the server listen on addresses that koi does not know. */
  readonly listening?: readonly [file: string, line: string];
  /** How many clients are in the long statement. */
  countWaiting(ask: (statement: string) => string): number;
}

export const SERVED_POSTGRESQL: ServedDatabase = {
  ...POSTGRESQL,
  proxy: recommendedProxy('sql'),
  clients: POSTGRESQL_CLIENTS,
  longStatement: 'select pg_sleep(600)',
  listening: ['configuration/postgresql.conf', "listen_addresses = '*'"],
  countWaiting: (ask) =>
    Number(ask("select count(*) from pg_stat_activity where wait_event = 'PgSleep'")),
};

export const SERVED_DATABASES: readonly ServedDatabase[] = [
  SERVED_POSTGRESQL,
  {
    ...mysqlFamily(MARIADB),
    proxy: recommendedProxy('sql').replaceAll('5432', '3306'),
    clients: MARIADB_CLIENTS,
    longStatement: 'select sleep(600)',
    listening: ['my.cnf', '[mysqld]\nbind-address = 0.0.0.0'],
    countWaiting: (ask) =>
      Number(ask("select count(*) from information_schema.processlist where state = 'User sleep'")),
  },
  {
    ...redis(PLAIN_PASSWORD),
    proxy: recommendedProxy('redis').replace('PASSWORD', PLAIN_PASSWORD),
    clients: REDIS_CLIENTS,
    longStatement: 'BLPOP nothing 600',
    countWaiting: (ask) => Number(/^blocked_clients:(\d+)/m.exec(ask('info'))?.[1]),
  },
];

/** What this machine lacks to try a database with all its clients. */
export function missingFor(database: ServedDatabase): Missing {
  const lacking = [database, ...database.clients].find((one) => one.missing !== undefined);
  return lacking?.missing ?? missingProgram('/usr/sbin/haproxy', 'haproxy');
}

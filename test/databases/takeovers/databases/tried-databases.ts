// The databases of the run by name, and what each needs.
import { type Missing, missingNamespaces, missingProgram } from '@koi/lib/base/needs.fixture';
import { MARIADB, MYSQL } from '../../mysql-family/server-kind.ts';
import type { DatabaseName } from '../plan/condition-list.ts';
import type { TriedDatabase } from './tried-database.ts';
import { triedMysql } from './tried-mysql.ts';
import { TRIED_POSTGRESQL } from './tried-postgresql.ts';
import { TRIED_REDIS } from './tried-redis.ts';

export const TRIED_DATABASES: Readonly<Record<DatabaseName, TriedDatabase>> = {
  postgresql: TRIED_POSTGRESQL,
  mariadb: triedMysql(MARIADB),
  mysql: triedMysql(MYSQL),
  redis: TRIED_REDIS,
};

export function missingToTry(database: DatabaseName): Missing {
  return (
    TRIED_DATABASES[database].database.missing ??
    missingNamespaces('mount') ??
    missingProgram('/usr/sbin/nft', 'nftables') ??
    missingProgram('strace')
  );
}

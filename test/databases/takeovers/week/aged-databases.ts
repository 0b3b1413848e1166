// The aged databases by name.
import { MARIADB, MYSQL } from '../../mysql-family/server-kind.ts';
import type { DatabaseName } from '../plan/condition-list.ts';
import { agedMysql } from './aged-mysql.ts';
import { AGED_POSTGRESQL } from './aged-postgresql.ts';
import { AGED_REDIS } from './aged-redis.ts';
import type { AgedDatabase } from './aged-site.ts';

export const AGED_DATABASES: Readonly<Record<DatabaseName, AgedDatabase>> = {
  postgresql: AGED_POSTGRESQL,
  mariadb: agedMysql(MARIADB),
  mysql: agedMysql(MYSQL),
  redis: AGED_REDIS,
};

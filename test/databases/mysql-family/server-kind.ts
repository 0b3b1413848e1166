// The differences between MariaDB and MySQL that the tests of their agents have to know.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { MARIADB_GTIDS } from '../../../services/agent/src/mysql/core/mariadb-gtids.ts';
import { MYSQL_GTIDS } from '../../../services/agent/src/mysql/core/mysql-gtids.ts';
import { missingNetwork } from '../../daemons/cluster/test-network.ts';

export interface ServerKind {
  readonly agent: 'mariadb' | 'mysql';
  readonly name: string;
  /** Why its tests cannot run here; undefined: they can. */
  readonly missing: string | undefined;
  readonly server: string;
  readonly client: string;
  readonly logReader: string;
  /** The command that creates an empty database. */
  readonly initialize: readonly [string, ...string[]];
  /** The lines of my.cnf, and the settings of the service, that only this kind has. */
  readonly configuration: string;
  readonly settings: Readonly<Record<string, string>>;
  /** The word in `start slave`. */
  readonly replica: string;
  /** The variable that shows how far a server has executed transactions. */
  readonly executed: string;
  /** Whether one value of that has all transactions of another. */
  hasAll(whole: string, part: string): boolean;
  /** The word in `rpl_semi_sync_master_timeout`, and the statement that empties the binary log. */
  readonly source: string;
  readonly reset: string;
}

function missingOf(files: readonly string[], remedy: string): string | undefined {
  return files.every(existsSync) ? missingNetwork() : remedy;
}

export const MARIADB: ServerKind = {
  agent: 'mariadb',
  name: 'MariaDB',
  server: 'mariadbd',
  client: 'mariadb',
  logReader: 'mariadb-binlog',
  missing: missingOf(
    ['/usr/sbin/mariadbd', '/usr/bin/mariadb-backup'],
    'MariaDB (apt install mariadb-server mariadb-backup)',
  ),
  initialize: ['mariadb-install-db', '--no-defaults', '--skip-test-db'],
  configuration: 'innodb_log_file_size = 16M\n',
  settings: {},
  replica: 'slave',
  executed: '@@gtid_binlog_state',
  hasAll: (whole, part) => MARIADB_GTIDS.contains(whole, part, ''),
  source: 'master',
  reset: 'reset master',
};

/** Debian has no MySQL. .ci/install installs conda-forge's here. */
export const MYSQL_PROGRAMS = process.env['KOI_TEST_MYSQL'] ?? '/var/cache/koi-test/mysql/bin';
const server = join(MYSQL_PROGRAMS, 'mysqld');

export const MYSQL: ServerKind = {
  agent: 'mysql',
  name: 'MySQL',
  server,
  client: join(MYSQL_PROGRAMS, 'mysql'),
  logReader: join(MYSQL_PROGRAMS, 'mysqlbinlog'),
  missing: missingOf([server], 'MySQL (set KOI_TEST_MYSQL to the directory of its programs)'),
  initialize: [server, '--no-defaults', '--initialize-insecure', '--innodb-redo-log-capacity=8M'],
  configuration: 'innodb_redo_log_capacity = 8M\nmysqlx = OFF\n',
  settings: { programs: MYSQL_PROGRAMS },
  replica: 'replica',
  executed: "replace(@@gtid_executed, '\\n', '')",
  hasAll: (whole, part) => MYSQL_GTIDS.contains(whole, part, 'nobody'),
  source: 'source',
  reset: 'reset binary logs and gtids',
};

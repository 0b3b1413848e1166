// The words in which MariaDB and MySQL differ. The steps that differ are in `steps/flavor.ts`.
import type { GtidForm } from '../core/gtid-form.ts';
import { MARIADB_GTIDS } from '../core/mariadb-gtids.ts';
import { MYSQL_GTIDS } from '../core/mysql-gtids.ts';
import { nativeHash, sha2Hash } from './password-hashes.ts';
import { literal, type Statement } from './session.ts';

/**
 * An SQL condition that recognises MariaDB's accounts koi-HOST in the form of c33d94e. They have no options, koi's
 * password, and only REPLICATION SLAVE.
 */
const STANDBY_ACCOUNT_WITHOUT_OPTIONS = `json_value(priv, '$.access') = 1 << 19
  and json_value(priv, '$.authentication_string') = (select json_value(priv, '$.authentication_string')
    from mysql.global_priv where host = 'localhost' and user = 'koi')`;

export interface Dialect {
  readonly name: 'MariaDB' | 'MySQL';
  readonly program: string;
  /** The command that creates a database. */
  readonly initialize: string;
  readonly gtids: GtidForm;
  /** The word in `start slave`, and the start of the names of semi-synchronous settings. */
  readonly replica: 'slave' | 'replica';
  readonly semiSync: string;
  /** The statement that gives it a source, the start of that statement's options, and the option for GTIDs. */
  readonly source: Readonly<Record<'change' | 'prefix' | 'byGtid', string>>;
  /** Shows its connections to all sources. */
  readonly showChannels: string;
  /**
   * The SQL for the columns `logged`, `applied`, `purged`, `writer`, `hasTls`, `provesItself`, `isOffline` and `marked`
   * of the server's status.
   */
  readonly columns: string;
  /** Lists InnoDB's tables, also to an account without rights on them. */
  readonly innodbTables: string;
  /** Frees a session from the configuration's limits, and keeps its small temporary tables in memory. */
  readonly unlimited: string;
  /** The error of a standby whose primary lacks the log for it. */
  readonly lacksLog: number;
  /** Keep koi's own statements from being replicated, and its password out of the server's logs. */
  readonly unlogged: readonly string[];
  /** The rights of the account with which the hosts query each other's servers. */
  readonly peerRights: string;
  /** The table with the password, the lock, the limits and the global rights of each account. */
  readonly accountTable: string;
  /** The condition that an account has the right and the explicit options of a user koi-HOST in `accountStatements`. */
  readonly standbyAccountOptions: string;
  /** What the accounts koi-HOST require of a connection. MariaDB may have no certificate. */
  readonly standbysRequire: 'ssl' | 'none';
  /**
   * Whether koi has to turn `super_read_only` off to change an account on a standby. Administrators can write
   * meanwhile, so koi does that only if it must.
   */
  readonly opensForAccounts: boolean;
  /** Makes a SELECT fail within a moment if a table is locked. */
  withoutLockWait(query: string): string;
  /** Returns the statements that create an account, or give it this password and these rights. */
  account(name: string, password: string, rights: string): readonly Statement[];
}

interface Source {
  readonly address: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
}

/**
 * Returns the CHANGE MASTER or CHANGE REPLICATION SOURCE statement that points replication at a source, using GTIDs.
 * `more`: further options without their prefix. The server keeps the values of those that are not named.
 */
export function sourceStatement(
  { source: { change, prefix, byGtid } }: Dialect,
  { address, port, user, password }: Source,
  more: Readonly<Record<string, number>>,
): Statement {
  const login = { host: literal(address), port, user: literal(user), password: literal(password) };
  const values = Object.entries({ ...login, ...more }).map(([name, value]) => `${name} = ${value}`);
  const options = [...values, byGtid].map((option) => `${prefix}_${option}`);
  return {
    purpose: `make ${address} its replication source`,
    secret: `${change} ${options.join(', ')}`,
  };
}

const UNLIMITED = 'sql_big_selects = 1, tmp_table_size = 16777216, max_heap_table_size = 16777216';

function settingPassword(name: string, secret: string): Statement {
  return { purpose: `set the password of ${name}`, secret };
}

/**
 * Wraps a statement so that it runs with `strict_password_validation` off: with rules for passwords, MariaDB refuses a
 * hash by default. The result is one statement, so it restores the setting even if the agent dies.
 */
function admittingHashes(statement: string): string {
  const restore = 'set global strict_password_validation = was';
  return [
    'begin not atomic declare was int default @@global.strict_password_validation',
    `declare exit handler for sqlexception begin ${restore}; resignal; end`,
    'set global strict_password_validation = 0',
    statement,
    restore,
    'end',
  ].join('; ');
}

export const MARIADB: Dialect = {
  name: 'MariaDB',
  program: 'mariadbd',
  initialize: 'mariadb-install-db --user=mysql',
  gtids: MARIADB_GTIDS,
  replica: 'slave',
  semiSync: 'rpl_semi_sync_master',
  source: { change: 'change master to', prefix: 'master', byGtid: 'use_gtid = slave_pos' },
  showChannels: 'show all slaves status',
  columns: `@@global.gtid_binlog_state logged, @@global.gtid_slave_pos applied, @@global.server_id writer,
    '' purged, @@have_ssl = 'YES' hasTls, @@have_ssl = 'YES' and @@ssl_cert is null provesItself,
    0 isOffline, @@replicate_events_marked_for_skip marked`,
  innodbTables: 'information_schema.innodb_sys_tables',
  unlimited: `set max_statement_time = 0, ${UNLIMITED}`,
  lacksLog: 1236,
  unlogged: [
    'set sql_log_bin = 0, sql_log_off = 1, slow_query_log = 0',
    "update performance_schema.threads set instrumented = 'NO' where processlist_id = connection_id()",
  ],
  peerRights: 'replication slave, slave monitor, binlog monitor, process',
  accountTable: 'mysql.global_priv',
  // Bit 19 is REPLICATION SLAVE. An option that nobody has set has no key.
  standbyAccountOptions: `user in (select user from mysql.global_priv
    where user like 'koi-%' and json_value(priv, '$.access') & 1 << 19
    and (json_contains(priv, '{"password_lifetime":0,"ssl_type":0,"max_questions":0,"max_connections":0}')
      and not json_exists(priv, '$.max_updates') or ${STANDBY_ACCOUNT_WITHOUT_OPTIONS}))`,
  standbysRequire: 'none',
  opensForAccounts: false,
  withoutLockWait: (query) => `set statement lock_wait_timeout = 0 for ${query}`,
  account: (name, password, rights) => [
    settingPassword(
      name,
      admittingHashes(
        `grant ${rights} on *.* to ${name} identified via mysql_native_password using '${nativeHash(password)}'`,
      ),
    ),
    `alter user ${name} password expire never account unlock`,
  ],
};

export const MYSQL: Dialect = {
  name: 'MySQL',
  program: 'mysqld',
  initialize: 'mysqld --initialize-insecure --user=mysql',
  gtids: MYSQL_GTIDS,
  replica: 'replica',
  semiSync: 'rpl_semi_sync_source',
  source: { change: 'change replication source to', prefix: 'source', byGtid: 'auto_position = 1' },
  showChannels: 'show replica status',
  columns: `@@global.gtid_executed logged, '' applied, @@global.gtid_purged purged, @@server_uuid writer,
    1 hasTls, 0 provesItself, @@offline_mode isOffline, 'REPLICATE' marked`,
  innodbTables: 'information_schema.innodb_tables',
  unlimited: `set max_execution_time = 0, big_tables = 0, ${UNLIMITED}`,
  lacksLog: 13114,
  // MySQL removes passwords from the statements that it logs.
  unlogged: ['set sql_log_bin = 0'],
  // The last one shows the engines of all tables.
  peerRights: 'replication slave, replication client, process, backup_admin, references',
  accountTable: 'mysql.user',
  standbyAccountOptions: `repl_slave_priv = 'Y' and password_lifetime = 0
    and password_reuse_history = 0 and password_reuse_time = 0`,
  standbysRequire: 'ssl',
  opensForAccounts: true,
  // Its shortest lock_wait_timeout is a second.
  withoutLockWait: (query) => query.replace('select', 'select /*+ max_execution_time(200) */'),
  account: (name, password, rights) => {
    const account = `${name} identified with caching_sha2_password as ${literal(sha2Hash(password))}`;
    const lasting = 'password expire never password history 0 password reuse interval 0 day';
    return [
      settingPassword(name, `create user if not exists ${account}`),
      settingPassword(name, `alter user ${account} ${lasting} account unlock`),
      `grant ${rights} on *.* to ${name}`,
    ];
  },
};

// The checks that only MariaDB and MySQL have. Each says what is wrong and what helps.
import type { Instant } from '@koi/lib/base/time';
import type { Check } from '../../core/facts/check.ts';
import { howToAccept } from '../../core/rules/accepted-losses.ts';
import { type CheckRule, evaluateChecks } from '../../core/rules/check-table.ts';
import type { UnseenStandby } from './unseen-standbys.ts';

export interface MysqlFacts {
  readonly passwordFault: string | undefined;
  readonly isOffline: boolean;
  /** The addresses of sources that somebody else has given the server. */
  readonly feeds: readonly string[];
  /** Of a standby: whether it has temporary tables of the primary's sessions. */
  readonly hasTemporaryTables: boolean;
  /** The settings in force with which a standby would lack changes, as NAME=value. */
  readonly filters: readonly string[];
  /** Of a standby: why it has stopped executing what it receives, and whether somebody has ordered that. */
  readonly applier: { readonly error: string | undefined; readonly isStopped: boolean } | undefined;
  /** Of a standby: why the primary refuses the account with which it confirms commits. */
  readonly refusal: string | undefined;
  /** Of a primary: the accounts of foreign replicas, if one of them confirms commits. */
  readonly suspects: readonly string[] | undefined;
  /** The accounts that koi has shut out for that reason. */
  readonly shutOut: readonly string[];
  /** Of a primary: the standbys that may follow it, but do not answer its agent. */
  readonly unseen: readonly UnseenStandby[] | undefined;
  /** Events that stay disabled since their last state is not known. */
  readonly unknownEvents: readonly string[];
  /** Of a primary: tables that are not InnoDB, unless their loss is accepted. */
  readonly unsafeTables: readonly string[];
  /** Of a primary during an import past its binary log: the connections that may be importing. */
  readonly importers: readonly string[] | undefined;
  /** Of a primary: the statements of `init_connect`, which it runs for each new client. */
  readonly atLogin: string | undefined;
  /** Of a primary: its tables that standbys lack, as "crm.customer on b". */
  readonly missingTables: readonly string[];
  /** Why the server's accounts and events cannot be read. */
  readonly unread: string | undefined;
  /** Of a primary: that has lasted so long that koi no longer knows who confirms commits. */
  readonly isUnreadForLong: boolean;
}

/** Lists at most three of the names for a message. */
function some(names: readonly string[]): string {
  return `${names.slice(0, 3).join(', ')}${names.length > 3 ? ' and others' : ''}`;
}

/** Returns `text` for a short list of the names, or undefined if there are none. */
function ifAny(names: readonly string[], text: (names: string) => string): string | undefined {
  return names.length === 0 ? undefined : text(some(names));
}

function unloggedImport(importers: readonly string[]): string {
  const untilClosed = ifAny(
    importers,
    (names) => `once connection ${names} has closed: KILL it if it is not importing anything`,
  );
  return (
    'an import with GTIDs is bypassing the binary log: create dumps with --set-gtid-purged=OFF. ' +
    `koi will make new copies for the standbys ${untilClosed ?? 'now'}`
  );
}

function unloggedLogins(atLogin: string): string | undefined {
  return /\bsql_log_bin\s*:?=\s*['"]?(0|off|false)\b/i.test(atLogin)
    ? 'init_connect turns sql_log_bin off, so the standbys lack what clients write. Remove that statement, ' +
        'have the clients reconnect, and run "koi-setup rebuild-standby" for each standby'
    : undefined;
}

const NO_CONFIRMATIONS = 'Turn off semi-synchronous replication on that replica';

export const MYSQL_CHECKS: readonly CheckRule<MysqlFacts>[] = [
  { name: 'has-password', failure: ({ passwordFault }) => passwordFault },
  {
    name: 'is-online',
    prevents: 'serving',
    failure: ({ isOffline }) =>
      isOffline
        ? 'offline_mode keeps clients and the other hosts out: turn it off, and use koi-admin stop instead'
        : undefined,
  },
  {
    name: 'has-no-other-source',
    isWarning: true,
    failure: ({ feeds }) =>
      ifAny(
        feeds,
        (names) =>
          `it replicates from ${names}: ` +
          "koi will stop that replication when the host's role changes, and will not move it to another host",
      ),
  },
  {
    name: 'survives-a-restart',
    isWarning: true,
    prevents: 'restart',
    failure: ({ hasTemporaryTables }) =>
      hasTemporaryTables
        ? 'a restart would lose temporary tables that sessions on the primary are using, ' +
          'and require a full copy. Wait for those sessions to end. ' +
          'binlog_format = ROW avoids this, but large tables then need a primary key'
        : undefined,
  },
  {
    name: 'replicates-everything',
    failure: ({ filters }) =>
      ifAny(
        filters,
        (names) => `with ${names} a standby would not receive all changes: remove that setting`,
      ),
  },
  {
    name: 'logs-everything',
    failure: ({ importers, atLogin = '' }) =>
      importers === undefined ? unloggedLogins(atLogin) : unloggedImport(importers),
  },
  {
    name: 'standbys-have-all-tables',
    failure: ({ missingTables }) =>
      ifAny(
        missingTables,
        (names) =>
          `the table ${names} is missing or outdated, perhaps because of sql_log_bin = 0. ` +
          "Import it again with binary logging on, or move that standby's data away so that it gets a new copy. " +
          'If the table was only rebuilt, rebuild it again with binary logging on',
      ),
  },
  {
    name: 'executes',
    failure: ({ applier }) => applier?.error && `it cannot execute a transaction: ${applier.error}`,
  },
  {
    name: 'confirms',
    failure: ({ refusal }) =>
      refusal &&
      `it cannot confirm commits, because the primary refuses its account: ${refusal}. ` +
        'koi restores that account: drop any other account with the same name',
  },
  {
    name: 'sees-standbys',
    isWarning: true,
    applies: ({ unseen }) => unseen !== undefined,
    failure: ({ unseen = [] }) =>
      ifAny(
        unseen.map(({ host, why }) => `${host} (${why})`),
        (names) =>
          `the primary cannot query ${names}, and a host that it cannot query cannot be in sync. ` +
          'If that host is running, check its firewall, its bind-address and its koi account',
      ),
  },
  {
    name: 'sql-thread-runs',
    isWarning: true,
    failure: ({ applier }) =>
      applier?.isStopped
        ? 'the SQL thread was stopped outside of koi, which some backup tools do. ' +
          'koi will start it when the primary changes'
        : undefined,
  },
  {
    name: 'only-own-confirmations',
    failure: ({ suspects }) =>
      suspects &&
      `a replica that koi does not manage is confirming commits, logged in as one of ${some(suspects)}. ` +
        `${NO_CONFIRMATIONS}`,
  },
  {
    name: 'admits-other-replicas',
    isWarning: true,
    failure: ({ shutOut }) =>
      ifAny(
        shutOut,
        (names) =>
          `koi has revoked REPLICATION SLAVE from ${names}, because its replica was confirming commits. ` +
          `${NO_CONFIRMATIONS}, and grant the privilege again`,
      ),
  },
  {
    name: 'reads-accounts',
    isWarning: ({ isUnreadForLong }) => !isUnreadForLong,
    failure: ({ unread }) =>
      unread &&
      `koi cannot read the accounts or the events: ${unread}. Release the lock on their table, or repair the table`,
  },
  {
    name: 'knows-events',
    isWarning: true,
    failure: ({ unknownEvents }) =>
      ifAny(
        unknownEvents,
        (names) =>
          `the event ${names} is not running, because koi does not know whether it was enabled. ` +
          'Run ALTER EVENT with ENABLE or DISABLE',
      ),
  },
  {
    name: 'has-safe-tables',
    failure: ({ unsafeTables }) =>
      ifAny(
        unsafeTables,
        (names) =>
          `a failover may lose or corrupt rows of ${names}, whose storage engine has no transactions. ` +
          `Run ALTER TABLE ... ENGINE = InnoDB, ${howToAccept('non-innodb-tables')}`,
      ),
  },
];

/**
 * Evaluates the checks that only MariaDB and MySQL have, such as for replication filters, and returns their results.
 */
export function mysqlChecks(facts: MysqlFacts, triedAt: Instant): readonly Check[] {
  return evaluateChecks(MYSQL_CHECKS, facts, triedAt);
}

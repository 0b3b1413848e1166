// The checks that only MariaDB and MySQL have. Each says what is wrong and what helps.
import type { Instant } from '@koi/lib/base/time';
import type { Check } from '../../core/facts/check.ts';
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
  /** Events that stay disabled since their last state is not known, and tables that are not InnoDB. */
  readonly unknownEvents: readonly string[];
  readonly unsafeTables: readonly string[];
  /** Of a primary during an import past its binary log: the connections that may be importing. */
  readonly importers: readonly string[] | undefined;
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

const NO_CONFIRMATIONS = 'Turn semi-synchronous replication off on that replica';

export const MYSQL_CHECKS: readonly CheckRule<MysqlFacts>[] = [
  { name: 'has-password', failure: ({ passwordFault }) => passwordFault },
  {
    name: 'is-online',
    prevents: 'serving',
    failure: ({ isOffline }) =>
      isOffline
        ? 'offline_mode keeps clients and the other hosts out: turn it off, and use koi-admin stop'
        : undefined,
  },
  {
    name: 'has-no-other-source',
    isWarning: true,
    failure: ({ feeds }) =>
      ifAny(
        feeds,
        (names) =>
          `it replicates from ${names}: koi ends that when its role changes, and moves it nowhere`,
      ),
  },
  {
    name: 'survives-a-restart',
    isWarning: true,
    prevents: 'restart',
    failure: ({ hasTemporaryTables }) =>
      hasTemporaryTables
        ? "a restart would lose temporary tables of the primary's sessions, and cost a copy. Let those sessions end. " +
          'binlog_format = ROW avoids that, but large tables need a primary key'
        : undefined,
  },
  {
    name: 'replicates-everything',
    failure: ({ filters }) =>
      ifAny(
        filters,
        (names) => `with ${names} a standby would not get all changes: remove that setting`,
      ),
  },
  {
    name: 'logs-everything',
    failure: ({ importers }) =>
      importers &&
      'an import with GTIDs goes past the binary log: make dumps with --set-gtid-purged=OFF. koi copies the standbys ' +
        (ifAny(
          importers,
          (names) => `when the connection ${names} has ended: KILL it if it imports nothing`,
        ) ?? 'now'),
  },
  {
    name: 'standbys-have-all-tables',
    failure: ({ missingTables }) =>
      ifAny(
        missingTables,
        (names) =>
          `the table ${names} is missing or outdated, as after sql_log_bin = 0: import it again with the binary log, ` +
          "or move that standby's data away to get a copy. If it was only rebuilt, repeat that with the log",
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
      `it confirms no commit, since the primary refuses its account: ${refusal}. ` +
        "koi restores that account for the host '%': drop any other of that name",
  },
  {
    name: 'sees-standbys',
    isWarning: true,
    applies: ({ unseen }) => unseen !== undefined,
    failure: ({ unseen = [] }) =>
      ifAny(
        unseen.map(({ host, why }) => `${host} (${why})`),
        (names) =>
          `the primary cannot ask ${names}, and such a host cannot be in sync. ` +
          'If it runs, check its firewall, its bind-address and its account koi',
      ),
  },
  {
    name: 'sql-thread-runs',
    isWarning: true,
    failure: ({ applier }) =>
      applier?.isStopped
        ? 'somebody has stopped the SQL thread, as some backups do. koi starts it when the primary changes'
        : undefined,
  },
  {
    name: 'only-own-confirmations',
    failure: ({ suspects }) =>
      suspects &&
      `a replica that is not koi's confirms commits, as one of ${some(suspects)}. ${NO_CONFIRMATIONS}`,
  },
  {
    name: 'admits-other-replicas',
    isWarning: true,
    failure: ({ shutOut }) =>
      ifAny(
        shutOut,
        (names) =>
          `koi has taken REPLICATION SLAVE from ${names}, whose replica confirmed commits. ` +
          `${NO_CONFIRMATIONS}, and grant the right again`,
      ),
  },
  {
    name: 'reads-accounts',
    isWarning: ({ isUnreadForLong }) => !isUnreadForLong,
    failure: ({ unread }) =>
      unread &&
      `koi cannot read the accounts or the events: ${unread}. End the lock on their table, or repair it`,
  },
  {
    name: 'knows-events',
    isWarning: true,
    failure: ({ unknownEvents }) =>
      ifAny(
        unknownEvents,
        (names) =>
          `the event ${names} does not run: koi does not know whether it was enabled. ` +
          'Type ALTER EVENT with ENABLE or DISABLE',
      ),
  },
  {
    name: 'has-safe-tables',
    isWarning: true,
    failure: ({ unsafeTables }) =>
      ifAny(
        unsafeTables,
        (names) =>
          `${names} may differ between hosts after a restart, or prevent a copy: convert it to InnoDB`,
      ),
  },
];

/**
 * Evaluates the checks that only MariaDB and MySQL have, such as for replication filters, and returns their results.
 */
export function mysqlChecks(facts: MysqlFacts, triedAt: Instant): readonly Check[] {
  return evaluateChecks(MYSQL_CHECKS, facts, triedAt);
}

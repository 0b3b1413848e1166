// How koi notices changes that a standby does not get, although its replication reports no error.
import { ANCHOR_START, MYSQL_GTIDS } from './mysql-gtids.ts';

export interface PurgedFacts {
  readonly logged: string;
  /** The part of `logged` that no binary log has. */
  readonly purged: string;
  readonly writer: string;
}

/**
 * Whether a MySQL primary has got transactions without its binary log since it had `before`. A dump with GTIDs does
 * that. koi's own marks are no import, and neither is a log with the latest commits that somebody has just purged.
 */
export function isImport(before: string, now: PurgedFacts, cluster: string): boolean {
  const { merge, contains } = MYSQL_GTIDS;
  const purged = merge([now.purged])
    .split(',')
    .filter((entry) => !entry.startsWith(ANCHOR_START) && !entry.startsWith(cluster))
    .join();
  const wasReset = !contains(now.logged, before, 'nobody');
  return wasReset ? purged !== '' : !contains(before, purged, now.writer);
}

/**
 * The idle seconds after which a connection no longer counts as importing. The shell in which somebody has imported a
 * dump may stay open.
 */
const IDLE_MAX = 30n;

/**
 * Whether a connection that was open when the import of a dump began may still be running it. False if it has been idle
 * for long, is in `logging` (known to use the binary log), or its user is not in `administrators` (the users who can
 * set `gtid_purged`, if they are known).
 */
export function mayBeImporting(
  { id, user, command, time }: { id: bigint; user: string; command: string; time: bigint },
  logging: readonly bigint[],
  administrators: readonly string[] | undefined,
): boolean {
  const isIdle = command === 'Sleep' && time >= IDLE_MAX;
  return !isIdle && !logging.includes(id) && (administrators?.includes(user) ?? true);
}

/** What a standby has done while a filter or a skip counter was set. */
export type Filtering =
  /**
   * `unknown`: koi has not yet seen the standby without filters, so only a check reports them. `skipped`: it has
   * executed transactions with a filter set.
   */
  | { readonly kind: 'unknown' | 'skipped' }
  /** `executed`: the standby's GTIDs at the last observation without filters. */
  | { readonly kind: 'none' | 'set'; readonly executed: string };

/**
 * Returns a standby's filter state after one more observation: `skipped` once it has executed transactions while a
 * replication filter was set. Removing a filter does not bring those back, so `skipped` lasts until the data are
 * replaced.
 */
export function nextFiltering(before: Filtering, hasFilters: boolean, executed: string): Filtering {
  if (before.kind === 'skipped') return before;
  if (!('executed' in before)) return hasFilters ? before : { kind: 'none', executed };
  const wasSet = hasFilters || before.kind === 'set';
  if (wasSet && executed !== before.executed) return { kind: 'skipped' };
  return { kind: hasFilters ? 'set' : 'none', executed };
}

/** The number of characters that SHOW PROCESSLIST shows of a statement. */
const SHOWN_MAX = 100;

/** InnoDB's own tables have other names on each host, and koi changes the system's tables without the log. */
const NOT_COMPARED = /^(mysql|sys)\/|^[^/]*$|\/(fts_[0-9a-f]{16}|#sql)|#tmp/i;

/**
 * Whether a connection's running statement may create, rename or rebuild a table. InnoDB lists such a table at once,
 * but the binary log gets it only at the end. The server shows only the start of a statement, so a truncated one that
 * starts with a comment counts, too.
 */
export function mayDefineTable({ info }: { readonly info: string }): boolean {
  const statement = /\b(create|alter|rename|truncate|optimize|repair)\b.*\btable\b/is;
  return (
    statement.test(info) ||
    (info.length >= SHOWN_MAX && /^\s*(\/\*|--|#|set\s+statement\b)/i.test(info))
  );
}

/** InnoDB's id for each table. It changes when the table is created again or rebuilt. */
export type TableIds = ReadonlyMap<string, string>;

/** The ids that each table had when the standby last had it in the same state. */
export type TablePairs = ReadonlyMap<string, readonly [primary: string, standby: string]>;

export interface TableLists {
  /** The primary's list. The standby has executed everything up to it. */
  readonly before: TableIds;
  readonly standby: TableIds;
  /** The primary's list again: a table that has changed meanwhile proves nothing. */
  readonly after: TableIds;
}

/**
 * Compares the InnoDB tables of the primary and a standby. Returns `missed`, the tables that the standby lacks or that
 * only the primary has replaced (as a restore does), and `pairs`, the table ids to pass as `known` next time.
 */
export function compareTables(known: TablePairs, { before, standby, after }: TableLists) {
  const pairs = new Map([...known].filter(([name]) => after.has(name)));
  const missed: string[] = [];
  for (const [name, id] of before) {
    if (after.get(name) !== id || NOT_COMPARED.test(name)) continue;
    const theirs = standby.get(name);
    const [earlier, theirEarlier] = known.get(name) ?? [id, theirs];
    // A copy has the primary's ids.
    const isOutdated = earlier !== id && theirs === theirEarlier && theirs !== id;
    if (theirs === undefined || isOutdated) missed.push(name);
    else pairs.set(name, [id, theirs]);
  }
  return { missed, pairs };
}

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

/** What a standby has done while a filter or a skip counter was set. */
export type Filtering =
  /** `unknown`: koi has not seen it without them, and only a check names them. */
  | { readonly kind: 'unknown' | 'skipped' }
  /** `executed`: its transactions at the last look without them. */
  | { readonly kind: 'none' | 'set'; readonly executed: string };

/** Removing a filter does not bring back what it has left out. So `skipped` lasts until the data are replaced. */
export function nextFiltering(before: Filtering, hasFilters: boolean, executed: string): Filtering {
  if (before.kind === 'skipped') return before;
  if (!('executed' in before)) return hasFilters ? before : { kind: 'none', executed };
  const wasSet = hasFilters || before.kind === 'set';
  if (wasSet && executed !== before.executed) return { kind: 'skipped' };
  return { kind: hasFilters ? 'set' : 'none', executed };
}

/** InnoDB's own tables have other names on each host, and koi changes the system's tables without the log. */
const NOT_COMPARED = /^(mysql|sys)\/|^[^/]*$|\/(fts_[0-9a-f]{16}|#sql)|#tmp/i;

/**
 * The tables that a standby lacks, although it has executed everything up to the primary's list `before`. `after` is
 * the primary's list again, so that a table that was dropped meanwhile does not count.
 */
export function missingTables(
  before: ReadonlySet<string>,
  standby: ReadonlySet<string>,
  after: ReadonlySet<string>,
): readonly string[] {
  return [...before].filter(
    (name) => after.has(name) && !standby.has(name) && !NOT_COMPARED.test(name),
  );
}

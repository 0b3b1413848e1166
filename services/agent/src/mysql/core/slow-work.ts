// The work that slows down a takeover or a switchover of MariaDB or MySQL (T4).
import type { Duration } from '@koi/lib/base/time';
import { shortened } from '../../core/rules/differences.ts';
import type { Work } from '../../core/synchronous/facts/snapshot.ts';
import { withoutLeadingComments } from './harmless-statements.ts';

/** A cautious guess: a rollback is slower than the changes themselves. */
const ROWS_PER_MS = 50;

/** Clients of a switchover would wait so much longer. */
const rollbackMax: Duration = 2_000;

function rollbackOf(rows: bigint): Duration {
  return Math.ceil(Number(rows) / ROWS_PER_MS);
}

/** A standby's execution that has got no further. */
export interface Standstill {
  readonly lasted: Duration;
  /** Whether it has received all of the transaction. Otherwise a takeover rolls back the rows that it has changed. */
  readonly isComplete: boolean;
  readonly rows: bigint;
  /** A client's lock costs no time, since a takeover ends that client. */
  readonly isBlocked: boolean;
  /** The threads that execute, each with the start of the primary's statement. */
  readonly threads: readonly { readonly state: string; readonly info: string }[];
}

/** With a key, even a slow disk finds more rows. */
const SEARCHED_PER_MS = 2;

/** Only the name: the rest of a statement may be secret. */
const CHANGED_TABLE = /^\s*(?:update|delete\s+from)\s+([\w$.`]+)(?:\s+(?:set|where)\b|\s*$)/i;

/** If MariaDB searches for the rows of an UPDATE or DELETE, and gets on as slowly as without a key. */
function searchText({ lasted, rows, threads }: Standstill): string | undefined {
  const thread = threads.find(({ state }) => /_rows_log_event::find_row/.test(state));
  if (thread === undefined || Number(rows) > SEARCHED_PER_MS * lasted) return undefined;
  const name = CHANGED_TABLE.exec(thread.info)?.[1]?.replaceAll('`', '');
  const table = name === undefined ? 'a table' : `the table ${shortened(name)}`;
  return `it searches ${table} for each changed row: wait for the end, and add a primary key if it has none`;
}

export function workOf(standstill: Standstill): readonly Work[] {
  const { lasted, isComplete, rows, isBlocked } = standstill;
  if (isBlocked || (!isComplete && rows === 0n)) return [];
  // Nothing tells how far a statement has got. On average, it is in its middle.
  if (isComplete)
    return [
      {
        duration: Math.round(lasted),
        text:
          searchText(standstill) ?? 'it executes a long statement or transaction: wait for its end',
      },
    ];
  const text =
    'it would have to roll back a large transaction that is still arriving: wait for its end';
  return [{ duration: rollbackOf(rows), text }];
}

/** A connection to the primary that has changed rows, and has not committed them. */
export interface Writer {
  readonly id: bigint;
  readonly rows: bigint;
}

/** Why a demotion would keep clients waiting. Locks and backups do not: it ends their connections. */
export function obstacleToDemotion(
  writers: readonly Writer[],
  commitsWait: boolean,
): string | undefined {
  if (commitsWait)
    return 'commits on the primary wait for a standby: try again when they have ended';
  const slow = writers.find(({ rows }) => rollbackOf(rows) > rollbackMax);
  return (
    slow &&
    `connection ${slow.id} has changed ${slow.rows} rows, and clients would wait for their rollback: ` +
      'try again when its transaction has ended'
  );
}

/** One that waits for the lock of a table may begin at any moment, unlike one that waits for `read_only`. */
export function mayBeWriting({ info, state }: Readonly<{ info: string; state: string }>): boolean {
  const isHeld = /^Waiting for (backup|global read) lock$/.test(state);
  return info !== '' && !isHeld && !/^[\s(]*(select|show|do)\b/i.test(withoutLeadingComments(info));
}

type Statement = Readonly<{ id: bigint; state: string; time: bigint }>;

/**
 * The commits that may be waiting for room: MySQL has no state for that. `earlier`: the result of the last look. Later
 * ones do not count, since a busy disk always has some, and the end of the earlier ones proves that the log is written.
 */
export function slowCommits(
  connections: readonly Statement[],
  earlier?: readonly bigint[],
): readonly bigint[] {
  return connections
    .filter(({ state }) => /^(commit|writing to binlog|waiting for handler commit)$/i.test(state))
    .filter(({ id, time }) => time > 1n && (earlier?.includes(id) ?? true))
    .map(({ id }) => id);
}

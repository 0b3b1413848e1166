// The work that slows down a takeover or a switchover of MariaDB or MySQL (T4).
import type { Duration } from '@koi/lib/base/time';
import { shortened } from '../../core/rules/differences.ts';
import type { TakeoverWork } from '../../core/synchronous/facts/snapshot.ts';
import { withoutLeadingComments } from './harmless-statements.ts';

/** The assumed speed of a rollback. It is a cautious guess: a rollback is slower than the changes themselves. */
const ROWS_PER_MS = 50;

/** The longest rollback that a switchover accepts, since its clients wait for it. */
const ROLLBACK_MAX: Duration = 2_000;

function rollbackOf(rows: bigint): Duration {
  return Math.ceil(Number(rows) / ROWS_PER_MS);
}

/** The state of a standby whose replay has stayed at one transaction. */
export interface Standstill {
  readonly lasted: Duration;
  /** Whether it has received all of the transaction. Otherwise a takeover rolls back the rows that it has changed. */
  readonly isComplete: boolean;
  readonly rows: bigint;
  /** Whether the replay waits for a client's lock. That costs no time, since a takeover ends the client. */
  readonly isBlocked: boolean;
  /** The threads that execute, each with the start of the primary's statement. */
  readonly threads: readonly { readonly state: string; readonly info: string }[];
}

/** The rate of rows up to which a replay seems to lack a key. With a key, even a slow disk finds more rows. */
const SEARCHED_PER_MS = 2;

/** Captures the table of an UPDATE or DELETE. The rest of a statement may be secret. */
const CHANGED_TABLE = /^\s*(?:update|delete\s+from)\s+([\w$.`]+)(?:\s+(?:set|where)\b|\s*$)/i;

/**
 * Returns advice if MariaDB searches for the rows of an UPDATE or DELETE as slowly as without a key, and otherwise
 * undefined.
 */
function searchText({ lasted, rows, threads }: Standstill): string | undefined {
  const thread = threads.find(({ state }) => /_rows_log_event::find_row/.test(state));
  if (thread === undefined || Number(rows) > SEARCHED_PER_MS * lasted) return undefined;
  const name = CHANGED_TABLE.exec(thread.info)?.[1]?.replaceAll('`', '');
  const table = name === undefined ? 'a table' : `the table ${shortened(name)}`;
  return (
    `it is scanning ${table} for each changed row: ` +
    'wait for it to finish, and add a primary key if the table has none'
  );
}

/**
 * Estimates how long a takeover would need to finish or roll back the transaction at which a standby's replay stands.
 * Returns one entry with the time and an explanation, or none if that costs no time.
 */
export function estimateTakeoverWork(standstill: Standstill): readonly TakeoverWork[] {
  const { lasted, isComplete, rows, isBlocked } = standstill;
  if (isBlocked || (!isComplete && rows === 0n)) return [];
  // Nothing tells how far a statement has got. On average, it is in its middle.
  if (isComplete)
    return [
      {
        duration: Math.round(lasted),
        text:
          searchText(standstill) ??
          'it is executing a long statement or transaction: wait for it to finish',
      },
    ];
  const text =
    'it would have to roll back a large transaction that is still arriving: wait for it to finish';
  return [{ duration: rollbackOf(rows), text }];
}

/** A connection to the primary that has changed rows, and has not committed them. */
export interface Writer {
  readonly id: bigint;
  readonly rows: bigint;
}

/**
 * Returns why a demotion would keep clients waiting (stalled commits or a long rollback), or undefined if it would not.
 * Locks and backups do not count: the demotion ends their connections.
 */
export function obstacleToDemotion(
  writers: readonly Writer[],
  commitsWait: boolean,
): string | undefined {
  if (commitsWait)
    return 'commits on the primary are waiting for a standby: try again when they have completed';
  const slow = writers.find(({ rows }) => rollbackOf(rows) > ROLLBACK_MAX);
  return (
    slow &&
    `connection ${slow.id} has changed ${slow.rows} rows, and clients would have to wait for their rollback: ` +
      'try again when its transaction has finished'
  );
}

/**
 * Whether a connection's current statement may be changing data. A statement that waits for the lock of a table counts,
 * since it may begin at any moment. One that waits for `read_only` does not.
 */
export function mayBeWriting({ info, state }: Readonly<{ info: string; state: string }>): boolean {
  const isHeld = /^Waiting for (backup|global read) lock$/.test(state);
  return info !== '' && !isHeld && !/^[\s(]*(select|show|do)\b/i.test(withoutLeadingComments(info));
}

type Statement = Readonly<{ id: bigint; state: string; time: bigint }>;

/**
 * Returns the ids of the connections that have been committing for over a second, and so may be waiting for disk space:
 * MySQL has no state for that. `earlier`: the previous result, to which this one is limited. Later commits do not
 * count, since a busy disk always has some, and the end of the earlier ones proves that the log is written.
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

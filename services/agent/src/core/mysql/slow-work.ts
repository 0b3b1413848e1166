// The work that slows down a takeover or a switchover of MariaDB or MySQL (T4).
import type { Duration } from '@koi/lib/base/time';
import type { Work } from '../facts/snapshot.ts';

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
}

export function workOf({ lasted, isComplete, rows, isBlocked }: Standstill): readonly Work[] {
  if (isBlocked || (!isComplete && rows === 0n)) return [];
  // Nothing tells how far a statement has got. On average, it is in its middle.
  if (isComplete)
    return [
      {
        duration: Math.round(lasted),
        text: 'it executes a long statement or transaction: wait for its end',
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

// An amount of the log. Offsets count bytes or transactions, so a bare difference of two offsets
// must not be compared with a limit.

import { formatBytes } from '@koi/lib/base/byte-size';
import type { Dbms, OffsetUnit } from './dbms.ts';
import type { Follower, Primary, Standby } from './snapshot.ts';

export interface Amount<Unit extends OffsetUnit = OffsetUnit> {
  readonly unit: Unit;
  readonly count: bigint;
}

/** Returns `end - start`, but at least 0. */
function upTo(end: bigint, start: bigint): bigint {
  return end > start ? end - start : 0n;
}

/**
 * Returns how much log a standby has received but not replayed: in the unit of its offsets, and again in bytes if it
 * reports those separately.
 */
export function backlogOf(server: Standby, { offsetUnit }: Dbms): readonly Amount[] {
  const own = { unit: offsetUnit, count: upTo(server.position.offset, server.replayed) };
  const { backlogBytes: count } = server;
  return count === undefined ? [own] : [own, { unit: 'bytes', count }];
}

/**
 * Returns how many bytes of the primary's log a standby has not flushed, and how many it has not replayed. If offsets
 * count transactions, the follower's own byte counts are used.
 */
export function lagOf(
  { position }: Primary,
  { flushed, replayed, bytes }: Follower,
): Readonly<Record<'unflushed' | 'unreplayed', Amount<'bytes'>>> {
  return {
    unflushed: { unit: 'bytes', count: bytes?.unflushed ?? upTo(position.offset, flushed) },
    unreplayed: { unit: 'bytes', count: bytes?.unreplayed ?? upTo(position.offset, replayed) },
  };
}

/** Formats an amount of log for messages, such as "3 transactions" or "5.0 MiB". */
export function amountText({ unit, count }: Amount): string {
  if (unit === 'transactions') return count === 1n ? 'a transaction' : `${count} transactions`;
  return formatBytes(count);
}

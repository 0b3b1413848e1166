// The digests by which daemons notice that their configurations differ (P1). Electors with different digests never
// vote for each other, so the digests contain each field explicitly, in a fixed order.
import { createHash } from 'node:crypto';
import type { ElectorEntry } from './config.ts';
import type { ProtocolTimes } from './lost-lease-times.ts';

/** Returns a SHA-256 digest of the elector list, whatever its order, and of the protocol times. */
export function clusterDigest(electors: readonly ElectorEntry[], times: ProtocolTimes): string {
  const list = electors
    .toSorted((one, other) => (one.name < other.name ? -1 : 1))
    .map(({ name, address, priority }) => [name, address, priority]);
  return sha256({ electors: list, times: ordered(times) });
}

/** Returns a SHA-256 digest of the protocol times alone, for runners: they need no elector list. */
export function timesDigest(times: ProtocolTimes): string {
  return sha256({ times: ordered(times) });
}

function ordered(times: ProtocolTimes): readonly number[] {
  return [
    times.heartbeat,
    times.leaderLease,
    times.masterLease,
    times.demoteGrace,
    // The share is a quotient: the same percentage in two spellings may differ in its last bit.
    Number(times.drift.toFixed(9)),
  ];
}

function sha256(content: unknown): string {
  return createHash('sha256').update(JSON.stringify(content)).digest('hex');
}

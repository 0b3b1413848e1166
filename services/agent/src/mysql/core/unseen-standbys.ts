// Finds the standbys that the primary's agent cannot query, and that therefore cannot get in sync. A standby whose port
// is closed still follows, so all its own checks pass.
import type { Duration, Instant } from '@koi/lib/base/time';
import { hasLasted, type Lapse } from './confirmation-lapse.ts';

/** The time for which a failed query counts as recent: longer than a query and the pause before it. */
const ASKED_WITHIN: Duration = 10_000;

/** Questions in a row that have all failed. That is normal for a moment when a server starts. */
export interface Failures extends Lapse {
  readonly why: string;
}

/**
 * Whether the last failure is recent. Only a primary asks, so failures may be left from an earlier time in that role.
 */
function areRecent(failures: Failures | undefined, now: Instant): failures is Failures {
  return failures !== undefined && now - failures.lastAt < ASKED_WITHIN;
}

/** Adds a failed query of a standby to its series of failures, or starts a new series if the last failure is old. */
export function withFailure(before: Failures | undefined, why: string, now: Instant): Failures {
  return { why, since: areRecent(before, now) ? before.since : now, lastAt: now };
}

export interface AskedPeer {
  readonly host: string;
  readonly isReadReplica: boolean;
  /** Whether it was receiving from its source at its last answer. */
  readonly isReceiving: boolean;
  readonly failures: Failures | undefined;
}

/** A standby that the primary's agent cannot query, and the last error. */
export interface UnseenStandby {
  readonly host: string;
  readonly why: string;
}

/**
 * Returns the standbys that may follow the primary, but have not answered its agent for a while.
 * `connected`: how many replicas use koi's accounts on the primary. The server lists them by their DNS names, so koi
 * only counts them. If all of them have answered, the result is empty: the silent hosts do not follow, which koi
 * reports elsewhere.
 */
export function findUnseenStandbys(
  peers: readonly AskedPeer[],
  connected: number,
  now: Instant,
): readonly UnseenStandby[] {
  if (connected <= peers.filter(({ isReceiving }) => isReceiving).length) return [];
  return peers.flatMap(({ host, isReadReplica, failures }) => {
    if (isReadReplica || !areRecent(failures, now)) return [];
    return hasLasted(failures) ? [{ host, why: failures.why }] : [];
  });
}

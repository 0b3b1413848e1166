// A standby gets in sync only if the primary's agent can ask its server. One whose port is closed still follows, so
// all its own checks pass.
import type { Duration, Instant } from '@koi/lib/base/time';

/** A server that starts has no account for other hosts at first. */
const failureMax: Duration = 5_000;

/** Longer than a question and the pause before it. */
const askedWithin: Duration = 10_000;

/** Questions in a row that have all failed. */
export interface Failures {
  readonly why: string;
  readonly since: Instant;
  readonly lastAt: Instant;
}

/** Only a primary asks, so failures may be left from an earlier time in that role. */
function areRecent(failures: Failures | undefined, now: Instant): failures is Failures {
  return failures !== undefined && now - failures.lastAt < askedWithin;
}

export function withFailure(before: Failures | undefined, why: string, now: Instant): Failures {
  return { why, since: areRecent(before, now) ? before.since : now, lastAt: now };
}

export interface AskedPeer {
  readonly host: string;
  readonly isReadReplica: boolean;
  /** By its last answer. */
  readonly isReceiving: boolean;
  readonly failures: Failures | undefined;
}

export interface Unseen {
  readonly host: string;
  readonly why: string;
}

/**
 * `connected`: how many replicas use koi's accounts on the primary. It shows their names by DNS, so only their number
 * is compared. If those that answer account for all, the others are down, which koi says elsewhere.
 */
export function unseenAmong(
  peers: readonly AskedPeer[],
  connected: number,
  now: Instant,
): readonly Unseen[] {
  if (connected <= peers.filter(({ isReceiving }) => isReceiving).length) return [];
  return peers.flatMap(({ host, isReadReplica, failures }) => {
    if (isReadReplica || !areRecent(failures, now)) return [];
    return failures.lastAt - failures.since < failureMax ? [] : [{ host, why: failures.why }];
  });
}

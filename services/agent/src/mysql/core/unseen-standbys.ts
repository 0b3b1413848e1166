// A standby gets in sync only if the primary's agent can ask its server. One whose port is closed still follows, so
// all its own checks pass.
import type { Duration, Instant } from '@koi/lib/base/time';
import { hasLasted, type Lapse } from './confirmation-lapse.ts';

/** Longer than a question and the pause before it. */
const askedWithin: Duration = 10_000;

/** Questions in a row that have all failed. That is normal for a moment when a server starts. */
export interface Failures extends Lapse {
  readonly why: string;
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
 * `connected`: how many replicas use koi's accounts on the primary. The server lists them by their DNS names, so koi
 * only counts them. If every one of them has answered, the silent hosts do not follow, and koi says that elsewhere.
 */
export function unseenAmong(
  peers: readonly AskedPeer[],
  connected: number,
  now: Instant,
): readonly Unseen[] {
  if (connected <= peers.filter(({ isReceiving }) => isReceiving).length) return [];
  return peers.flatMap(({ host, isReadReplica, failures }) => {
    if (isReadReplica || !areRecent(failures, now)) return [];
    return hasLasted(failures) ? [{ host, why: failures.why }] : [];
  });
}

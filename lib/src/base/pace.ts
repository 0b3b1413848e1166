// P11: how rarely daemons send while all is well. An idle host's CPU time follows the number of its wake-ups.
import type { Duration } from './time.ts';

/** A leader's lease of so many heartbeats is long: it can spare every second renewal. */
const LONG_LEASE_HEARTBEATS = 16;

/** The intervals between messages that nobody needs at each heartbeat. */
export interface Pace {
  /** Between two renewals of a lease. It cannot be longer than two heartbeats, or I8 would not hold. */
  readonly calm: Duration;
  /** Between two messages that decide nothing. It is a multiple of `calm`, so that a daemon wakes up once for both. */
  readonly fewer: Duration;
}

export function paceOf({
  heartbeat,
  leaderLease,
}: Readonly<Record<'heartbeat' | 'leaderLease', Duration>>): Pace {
  return leaderLease >= LONG_LEASE_HEARTBEATS * heartbeat
    ? { calm: 2 * heartbeat, fewer: 6 * heartbeat }
    : { calm: heartbeat, fewer: 5 * heartbeat };
}

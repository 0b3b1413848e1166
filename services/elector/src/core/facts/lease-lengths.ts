// The length of every lease, and how long others wait for its end, computed from the protocol times.
//
//   a leader leads for           leaderLease           from the sending of a heartbeat that a majority grants (P7)
//   its granters are bound for   `boundFor`            from the receipt of that heartbeat (P3)
//   a master may act for         `leaseFor`            from the sending of the report that is answered (M1)
//   it is down within            `downWithin`          from the receipt of that report (M2)
//   so is an unknown master in   `unknownDownWithin`   from the start of a new leader (M2)
//
// Each wait starts later than the lease that it waits for, and is longer by the drift. So koi relies on the clocks'
// rates alone.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Report } from '@koi/lib/protocol/report';
import type { Times } from './options.ts';

/**
 * Δ: a master's lease may last this much longer than its leader's, so that the next leader can renew it in time (I8).
 */
function delta({ masterLease, leaderLease }: Times): Duration {
  return masterLease - leaderLease;
}

/**
 * P3: returns how long an elector that has voted for a leader may vote for no other: the leader's lease plus clock
 * drift.
 */
export function boundFor({ leaderLease, drift }: Times): Duration {
  return leaderLease * (1 + drift);
}

/** M2: the time within which a master is certainly down: its lease ends, and demoteGrace after that (M4). */
export function downWithin(lease: Duration, { demoteGrace, drift }: Times): Duration {
  return (lease + demoteGrace) * (1 + drift);
}

/**
 * M2: returns the time from a new leader's start within which any master of an earlier leader is certainly down.
 * `residue` is how long votes for the earlier leader still bind. That leader's own lease ends before the residue does,
 * and no lease that it gave ends more than Δ later.
 */
export function unknownDownWithin(residue: Duration, times: Times): Duration {
  return downWithin(residue + delta(times), times);
}

/**
 * P3: returns the residue that a vote must carry so that the new leader waits for `left`, until a master is down, even
 * one that had other times. This is the inverse of `unknownDownWithin`.
 */
export function residueUntilDown(left: Duration, times: Times): Duration {
  return left / (1 + times.drift) - (delta(times) + times.demoteGrace);
}

/** How and when a runner's last report arrived. */
export interface LastReport {
  /** Undefined before the first report. */
  readonly report: Report | undefined;
  /** When the report arrived. Before the first report: when the stream opened. */
  readonly heardAt: Instant;
  /** How long the report was delayed on its way, judged by its runner's uptime and our replies. */
  readonly delay: Duration;
  /** Whether the report came over the stream that is open now, and got its reply there. */
  readonly replied: boolean;
}

/** The same, once there is a report. */
export type Arrival = LastReport & { readonly report: Report };

/**
 * M1: how old a report was when it arrived. A report that waited in a connection while a link was down shows it: its
 * uptime is behind our own clock. The difference that drift allows between the two clocks does not count as delay,
 * and reduces an earlier one. The runner's clock may also have stood still together with its host. So a report that
 * misses no reply counts as sent after our last reply.
 */
export function delayOf(
  report: Report,
  before: LastReport,
  { drift }: Times,
  now: Instant,
): Duration {
  if (before.report === undefined) return 0;
  const since = now - before.heardAt;
  const behind = before.delay + since * (1 - drift) - (report.uptime - before.report.uptime);
  const oldest = before.replied && report.unanswered === 0 ? since : behind;
  return Math.max(0, Math.min(behind, oldest));
}

/**
 * M1: the longest lease that a report earns. Its delay and the time for which its runner has had no reply are
 * subtracted. Otherwise the cluster would wait even longer for a master that receives nothing, or whose reports are
 * held up.
 */
function earnedLease({ report, delay }: Arrival, { masterLease }: Times): Duration {
  return masterLease - report.unanswered - delay;
}

/**
 * M1: returns the length of the lease that the master gets for a report, or undefined if the lease would be over
 * already.
 */
export function leaseFor(
  arrival: Arrival,
  leaderLeaseEnd: Instant,
  times: Times,
  now: Instant,
): Duration | undefined {
  const { heardAt } = arrival;
  const lease = Math.min(earnedLease(arrival, times), leaderLeaseEnd + delta(times) - heardAt);
  return lease > now - heardAt ? lease : undefined;
}

/** M2: whether a report will still earn a lease one heartbeat from now, when an election based on it is committed. */
export function isLeasable(arrival: Arrival, times: Times, now: Instant): boolean {
  return earnedLease(arrival, times) > now + times.heartbeat - arrival.heardAt;
}

/**
 * P3: how long a grant has consequences, from the receipt of the message that it answered. This is stored with the
 * grant, because the configured times may be different when the elector starts again.
 */
export interface GrantReach {
  /** How long the grant binds. */
  readonly binding: Duration;
  /** M2: how long a master leased by the new leader may be promoted. */
  readonly mastership: Duration;
}

/** The record on disk is accurate to a nanosecond. */
const ROUNDING: Duration = 0.001;

/**
 * P3: returns how long a vote given with these times binds the elector, and how long a master may stay promoted as a
 * result.
 */
export function grantReachOf(times: Times): GrantReach {
  return { binding: boundFor(times), mastership: downWithin(times.masterLease, times) };
}

/** Whether both durations of `one` are at least those of `other`, apart from rounding. False if `one` is undefined. */
export function covers(one: GrantReach | undefined, other: GrantReach): boolean {
  if (one === undefined) return false;
  const { binding, mastership } = other;
  return one.binding + ROUNDING >= binding && one.mastership + ROUNDING >= mastership;
}

/** Combines two reaches by taking the maximum of each duration. */
export function maxReach(one: GrantReach, other: GrantReach): GrantReach {
  return {
    binding: Math.max(one.binding, other.binding),
    mastership: Math.max(one.mastership, other.mastership),
  };
}

// Checks that the protocol times are safe together, as PROTOCOL.md requires, and computes the failover times and the
// safety margin that follow from them. These are pure calculations: no file or clock is read.
import type { Duration } from '../base/time.ts';
import { formatDuration } from './config-duration.ts';
import { KILL_SHARE, type ProtocolTimes } from './lost-lease-times.ts';

export const PRESET_NAMES = ['default', 'fast', 'virtual', 'patient'] as const;

export type PresetName = (typeof PRESET_NAMES)[number];

/** The sets of times that a configuration can choose by name. */
export const PRESETS: Readonly<Record<PresetName, ProtocolTimes>> = {
  default: {
    heartbeat: 200,
    leaderLease: 800,
    masterLease: 1_600,
    demoteGrace: 1_000,
    drift: 0.03,
  },
  fast: { heartbeat: 50, leaderLease: 250, masterLease: 500, demoteGrace: 250, drift: 0.03 },
  // For virtual and busy hosts. The leader's lease is the shortest that outlasts a pause of 5 s
  // (`longestToleratedPause`), and the master's is the shortest that five electors allow with it (`masterLeaseMin`).
  virtual: {
    heartbeat: 250,
    leaderLease: 7_250,
    masterLease: 8_400,
    demoteGrace: 1_000,
    drift: 0.03,
  },
  // Like `virtual`, with a slower heartbeat, which needs less CPU time and leaves a woken host longer to reconnect.
  patient: {
    heartbeat: 500,
    leaderLease: 8_000,
    masterLease: 10_000,
    demoteGrace: 1_000,
    drift: 0.03,
  },
};

/** Two clocks that are each off by 1 % differ by 2.02 %, so a smaller drift would be unsafe. */
export const DRIFT_MIN = 0.021;

/** With less than this, a SIGKILL may not take effect in time (M4). */
export const DEMOTE_GRACE_MIN: Duration = 100;

/** An elector counts as alive for this many heartbeats. A shorter leader lease could end before it is renewed. */
export const LEADER_LEASE_HEARTBEATS = 3;

/** The r-th in rank waits r times this many heartbeats before it stands for election (P4). */
const RANK_DELAY_HEARTBEATS = 0.15;

/**
 * The longest undisturbed election after the last rank's delay, in heartbeats: a probe (half), the wait for the next
 * probe because an elector was still bound (one), that probe (half) and the claim (half).
 */
const ELECTION_HEARTBEATS = 2.5;

/**
 * What a pause costs a lease, in heartbeats, beyond its own length and the time in which the woken host notices its
 * dead streams. The last renewal may be one heartbeat old, and two are left to reconnect and renew. An older
 * one (P11) costs no more, since the silence of a stream counts from its last answer.
 */
const WAKING_HEARTBEATS = 3;

/** The silence that a stream of a throttled host may have, although it works. */
const SLOW_ANSWER: Duration = 1_500;

/** If masterLease exceeds leaderLease by more than this factor, koi warns that only one of them was raised. */
const LEASES_RATIO_MAX = 5;

/** The two leases are measured by two clocks, each off by at most this much. */
const CLOCK_ERROR = 0.01;

/** A relation that a set of times breaks. */
export interface TimingProblem {
  /** The key in the `timing` section that is reported. */
  readonly key: keyof ProtocolTimes;
  /** The mistake and the bound as a number, without the name of the key. */
  readonly text: string;
}

/** The longest election after all electors are free to vote, if the remaining ones are healthy (P4 to P6). */
function electionMax(times: ProtocolTimes, electors: number): Duration {
  const ranks = Math.max(0, electors - 1) * RANK_DELAY_HEARTBEATS;
  return (ELECTION_HEARTBEATS + ranks) * times.heartbeat;
}

/**
 * The shortest master lease with which a leader can die and be replaced before its master's lease ends, in whole
 * milliseconds. PROTOCOL.md states the bound for masterLease - leaderLease, with 0.01 x masterLease on the other
 * side. Here it is solved for masterLease.
 */
export function masterLeaseMin(times: ProtocolTimes, electors: number): Duration {
  const own = times.leaderLease * (1 + times.drift + CLOCK_ERROR);
  const bound = (own + electionMax(times, electors)) / (1 - CLOCK_ERROR);
  // Rounding errors must not raise a whole bound by a millisecond.
  return Math.ceil(bound - 1e-6);
}

/**
 * How long a stream may be silent before it is opened again. A long lease waits for slow answers: new handshakes would
 * delay further answers, until no stream lasts.
 */
export function streamSilenceMax({
  heartbeat,
  leaderLease,
}: Pick<ProtocolTimes, 'heartbeat' | 'leaderLease'>): Duration {
  return Math.max(3 * heartbeat, Math.min(leaderLease / 4, SLOW_ANSWER));
}

/** The longest pause of any one whole host that costs neither the leader nor the master its lease. */
export function longestToleratedPause(times: ProtocolTimes): Duration {
  const waking = streamSilenceMax(times) + WAKING_HEARTBEATS * times.heartbeat;
  return Math.max(0, times.leaderLease - waking);
}

/**
 * Returns a warning if masterLease is far longer than leaderLease. Such times are safe, but do not keep a busy master
 * in place, as people expect.
 */
export function timesWarnings({ leaderLease, masterLease }: ProtocolTimes): readonly string[] {
  if (masterLease <= LEASES_RATIO_MAX * leaderLease) return [];
  const [long, short] = [masterLease, leaderLease].map(formatDuration);
  const cause = `timing.masterLease is ${long}, but timing.leaderLease only ${short}`;
  const effect =
    'busy hosts keep replacing their leader, and the master can lose even the long lease';
  return [`${cause}: ${effect}. \`timing: virtual\` raises both: \`koi-setup set-times virtual\``];
}

/** Returns a problem for each protocol time that is below its safe minimum. Empty if the times are safe. */
export function checkTimes(times: ProtocolTimes, electors: number): TimingProblem[] {
  const problems: TimingProblem[] = [];
  const refuse = (key: keyof ProtocolTimes, value: string, bound: string) =>
    problems.push({ key, text: `is ${value} but must be at least ${bound}` });

  if (times.drift < DRIFT_MIN) {
    const bound = `${percent(DRIFT_MIN)}: two clocks that are each off by 1 % differ by 2.02 %`;
    refuse('drift', percent(times.drift), bound);
  }
  if (times.demoteGrace < DEMOTE_GRACE_MIN) {
    const bound = formatDuration(DEMOTE_GRACE_MIN);
    refuse('demoteGrace', formatDuration(times.demoteGrace), bound);
  }
  const heartbeat = formatDuration(times.heartbeat);
  const leaderLease = formatDuration(times.leaderLease);
  const leaderLeaseMin = LEADER_LEASE_HEARTBEATS * times.heartbeat;
  if (times.leaderLease < leaderLeaseMin) {
    const sum = `${LEADER_LEASE_HEARTBEATS} × timing.heartbeat (${heartbeat})`;
    const bound = `${sum} = ${formatDuration(leaderLeaseMin)}`;
    refuse('leaderLease', leaderLease, bound);
  }
  const least = masterLeaseMin(times, electors);
  if (times.masterLease < least) {
    const more = formatDuration(least - times.leaderLease);
    const sum = `timing.leaderLease (${leaderLease}) + ${more} = ${formatDuration(least)}`;
    const count = electors === 1 ? '1 elector' : `${electors} electors`;
    const bound = `${sum} with ${count} and a heartbeat of ${heartbeat}`;
    refuse('masterLease', formatDuration(times.masterLease), bound);
  }
  return problems;
}

/**
 * Computes how long a cluster is without a master, and by how much two masters miss each other. The time for scripts,
 * disk writes and the network comes on top.
 *
 * If the master's host dies and the leader lives, the leader waits (masterLease + demoteGrace)(1 + drift) from the
 * receipt of the last report (M2). In the worst case the host dies right after sending a report, and the wait starts
 * when that report arrives. Without the network's delay this is
 *     A = (masterLease + demoteGrace)(1 + drift).
 *
 * If both die together, at 0, let L = leaderLease and D = masterLease - leaderLease. The electors that last renewed
 * the leader's lease stay bound until L(1 + drift) (P3). A new leader starts at s, and waits (residue + D +
 * demoteGrace)(1 + drift) from there (M2). If it starts after the bindings have ended, at most E = `electionMax`
 * later, the residue is 0, and the wait ends at
 *     L(1 + drift) + E + (D + demoteGrace)(1 + drift) = A + E.
 * If an elector has resigned or restarted, the new leader may start earlier. Then residue = L(1 + drift) - s, and s
 * plus the wait is largest at s = 0: A + drift × L(1 + drift). The larger of the two results is the bound.
 *
 * The margin: the old master's lease starts when it *sends* its report, so it is down masterLease + demoteGrace later
 * by its own clock. The next promotion comes A after the receipt, by the leader's clock. If both clocks run alike,
 * these two moments are drift × (masterLease + demoteGrace) apart. If the old master's clock is slow by the whole
 * drift, its time is stretched by (1 + drift). Then only the network's delay is left, which is at least 0.
 *
 * In a model of the protocol with random faults the longest times were 2662 and 2723 ms at the default settings, for
 * which A = 2678 and A + E = 3238: the surviving electors rarely need a second probe.
 */
export function failover(times: ProtocolTimes, electors: number) {
  const held = times.masterLease + times.demoteGrace;
  const masterDies = held * (1 + times.drift);
  const election = electionMax(times, electors);
  const early = times.drift * times.leaderLease * (1 + times.drift);
  const margin = held * times.drift;
  return {
    /** From the death of the master's host to the next promotion, if its elector did not lead. */
    masterDies,
    /** The same if the leading elector dies at the same moment; undefined: no majority is left. */
    leaderDiesToo: tolerated(electors) > 0 ? masterDies + Math.max(election, early) : undefined,
    election,
    /**
     * From the moment when the old master is certainly down to the next promotion, if both clocks run alike. If the
     * old master's clock is slow by the whole `drift`, no margin is left, but it is never negative.
     */
    margin,
    /** From the old master's last SIGKILL to the next promotion, if both clocks run alike (M4). */
    killMargin: margin + (1 - KILL_SHARE) * times.demoteGrace,
  };
}

/** How many electors form a majority. */
export function majorityOf(electors: number): number {
  return Math.floor(electors / 2) + 1;
}

/** How many electors can fail while the others still form a majority. */
export function tolerated(electors: number): number {
  return electors - majorityOf(electors);
}

/** Formats a fraction as a percentage: 0.03 is "3 %". */
export function percent(share: number): string {
  return `${Number((share * 100).toFixed(3))} %`;
}

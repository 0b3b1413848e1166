// Calculates when the services of a master that has lost its lease are demoted, killed and fenced (M4). koi-runner
// follows these times and passes them to koi-deadman; `check-config` shows them.
import type { Duration } from '../base/time.ts';

/** The five protocol times. `drift` is the clock difference that they allow for (PROTOCOL.md, times). */
export interface ProtocolTimes {
  readonly heartbeat: Duration;
  readonly leaderLease: Duration;
  readonly masterLease: Duration;
  readonly demoteGrace: Duration;
  /** By how much two clocks may differ in rate, relative: 0.03 is 3 %. */
  readonly drift: number;
}

/** Demotion starts at most this long after the end of a lease, however busy koi-runner is. */
export const DEMOTE_START_MAX: Duration = 50;

/** After this share of demoteGrace, services that are still promoted get SIGKILL. */
export const KILL_SHARE = 0.7;

/** Until this share, the stop scripts of killed services keep their order: a mount is busy until its users are gone. */
export const ORDER_SHARE = 0.8;

/** A koi-runner that has stood still reads the reports of scripts for this share, before it calls the fence hook. */
export const READING_SHARE = 0.05;

/** The share of demoteGrace that koi-deadman gives koi-runner to start the demotion. */
const DEADMAN_MARGIN_SHARE = 0.15;

/** The longest time that koi-deadman gives koi-runner to start the demotion. */
const DEADMAN_MARGIN_MAX: Duration = 40;

/** If koi-runner hangs during the demotion, koi-deadman kills it after this share of demoteGrace. */
const TAKEOVER_SHARE = 0.88;

/** koi-deadman takes over earlier to keep this much time: a shell measures time in steps, and scripts need some. */
const TAKEOVER_LEFT: Duration = 35;

/** After this share koi-runner has sent all SIGKILLs, unless it hangs. */
const KILLED_SHARE = KILL_SHARE + 0.02;

/** The same with a watchdog. A koi-runner that stands still cannot report the end of its scripts before the reset. */
const KILLED_SHARE_WATCHED = TAKEOVER_SHARE - 0.06;

/** How long the self-fence hook may take. */
export const FENCE_TIMEOUT: Duration = 10_000;

/**
 * M4: returns how long after the end of a lost lease each step happens: demotion, SIGKILL, fencing, and promotion
 * elsewhere. The lease starts when its report is sent. The leader waits (masterLease + demoteGrace) × (1 + drift) from
 * the receipt of that report. So the wait ends later than the lease, by demoteGrace and the drift of both times.
 */
export function lostLeaseTimes({
  masterLease,
  demoteGrace,
  drift,
}: Omit<ProtocolTimes, 'heartbeat'>) {
  return {
    /** koi-deadman starts the demotion if koi-runner has not. */
    deadman: deadmanMargin(demoteGrace),
    /** The demotion has started. */
    demote: DEMOTE_START_MAX,
    /** Services that are still promoted get SIGKILL. */
    kill: KILL_SHARE * demoteGrace,
    /** koi-deadman kills a hanging koi-runner and continues in its place. */
    takeover: takeoverAt(demoteGrace),
    /** If a service is still promoted, the self-fence hook runs. */
    fence: demoteGrace,
    /** The earliest promotion on another host, if both clocks run at the same rate. */
    promotion: demoteGrace + drift * (masterLease + demoteGrace),
    /** The earliest promotion on another host, if the old master's clock is slow by the whole drift. */
    promotionAtDrift: demoteGrace,
  };
}

/**
 * Returns the deadlines and intervals by which koi-deadman demotes after a lost lease, in whole milliseconds, since a
 * shell has no fractions. They apply to leases granted under the given protocol times.
 */
export function deadmanTimes({
  demoteGrace,
  heartbeat,
  hasWatchdog = false,
}: Pick<ProtocolTimes, 'demoteGrace' | 'heartbeat'> & { readonly hasWatchdog?: boolean }) {
  const share = (part: number): Duration => wholeShare(part, demoteGrace);
  return {
    /** koi-deadman starts this long after the end of a lease, if koi-runner has not. */
    begin: deadmanMargin(demoteGrace),
    /** After this long, services that are still promoted get SIGKILL. */
    kill: share(KILL_SHARE),
    /** After this long, the self-fence hook runs if a service is still promoted. */
    fence: share(1),
    /** If koi-runner was silent since this moment, it is replaced at `takeover`: it may not have sent the SIGKILLs. */
    killed: share(hasWatchdog ? KILLED_SHARE_WATCHED : KILLED_SHARE),
    /** This moment leaves just enough time for koi-deadman to send the SIGKILLs in koi-runner's place. */
    takeover: wholeShare(1, takeoverAt(demoteGrace)),
    /** While koi-runner or koi-deadman demotes, it reports at least this often. */
    atWork: Math.max(10, share(0.025)),
    /** A koi-runner that is silent for this long during a demotion counts as hung, if the deadline can still be met. */
    patience: share(hasWatchdog ? 0.15 : 0.3),
    /** The silence after which koi-runner counts as hung if the deadline is missed anyway. */
    latePatience: Math.max(1_000, share(2)),
    /** How often koi-deadman reads the clock while a service is promoted: a wait does not count a suspend. */
    look: share(0.1),
    /** How often koi-deadman reads the clock while koi-runner reports, which wakes koi-deadman as well. */
    calmLook: Math.max(Math.ceil(1.25 * heartbeat), share(0.1)),
    /** How long processes that must end before a demotion have between SIGTERM and SIGKILL. */
    term: share(0.1),
    /** How long koi-deadman waits for killed processes to end before it runs the stop script. */
    gone: share(0.1),
    /** How long the self-fence hook may take. */
    hook: FENCE_TIMEOUT,
    /** If koi-runner is gone for longer than this, the output of its scripts is discarded. */
    drain: 1_000,
    /** After this long, the watchdog has reset the host if a service is still promoted. Absent: there is none. */
    ...(hasWatchdog && { reset: share(1) }),
  };
}

export type DeadmanTimes = Readonly<ReturnType<typeof deadmanTimes>>;

/** Returns how long after the end of a lease koi-deadman replaces a hung koi-runner. */
function takeoverAt(demoteGrace: Duration): Duration {
  const inTime = Math.min(TAKEOVER_SHARE * demoteGrace, demoteGrace - TAKEOVER_LEFT);
  return Math.max((KILLED_SHARE + 0.02) * demoteGrace, inTime);
}

/** Returns how long koi-deadman gives koi-runner to start the demotion. */
function deadmanMargin(demoteGrace: Duration): Duration {
  return Math.min(DEADMAN_MARGIN_MAX, wholeShare(DEADMAN_MARGIN_SHARE, demoteGrace));
}

/** Returns a share of demoteGrace, rounded down to whole milliseconds. */
function wholeShare(part: number, demoteGrace: Duration): Duration {
  return Math.floor(part * demoteGrace + 1e-9);
}

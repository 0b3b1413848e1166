// How late a loop is: the greatest lateness for monitoring, and a warning before it can cost a lease. The lateness is
// that of the loop's own timer, which every core sets to at most a heartbeat from now if it has a lease. So measuring
// costs nothing, and shows a busy loop, a stopped process and a paused machine alike. It misses the part of a delay
// before the timer was due, which costs no lease.
import { type Duration, describeDuration, type Instant } from '../base/time.ts';

/** How far back `LagWindow` looks. */
export const LAG_WINDOW: Duration = 60_000;

/** Remembers the greatest lateness within the last minute. */
export class LagWindow {
  /** Only the measurements that no later one has exceeded, so the first one is the greatest. */
  #late: readonly { readonly lag: Duration; readonly at: Instant }[] = [];

  note(lag: Duration, now: Instant): void {
    this.#late = [...this.#recent(now).filter((one) => one.lag > lag), { lag, at: now }];
  }

  /** Returns the greatest lateness within the last minute, or 0 if nothing was noted. */
  worst(now: Instant): Duration {
    return this.#recent(now)[0]?.lag ?? 0;
  }

  #recent(now: Instant) {
    return this.#late.filter(({ at }) => now - at <= LAG_WINDOW);
  }
}

/** A loop is warned about when it is late by this share of the time that its lease can spare. */
const LAG_WARN_SHARE = 0.25;

/** Receives the loop's lateness at each of its deadlines, even if it is 0. */
export type LagWatch = (lag: Duration, now: Instant) => void;

export interface LagWatchOptions {
  /** The lease that a late loop can cost, by its key in the configuration. */
  readonly lease: { readonly key: string; readonly duration: Duration };
  readonly heartbeat: Duration;
  /** The log must itself limit how often a warning is repeated. */
  readonly log: { warn(text: string): void };
}

/** Returns a function that takes the event loop's lateness, and logs a warning if it endangers the lease. */
export function createLagWatch({ lease, heartbeat, log }: LagWatchOptions): LagWatch {
  // A lease is renewed with each heartbeat, so at least this much of it is left at any time.
  const spare = lease.duration - heartbeat;
  const what = `timing.${lease.key} (${describeDuration(lease.duration)})`;
  return (lag) => {
    if (lag < LAG_WARN_SHARE * spare) return;
    const effect =
      lag < spare ? 'a longer delay could cause a lease to expire' : 'a lease may have expired';
    log.warn(
      `this daemon was delayed by ${describeDuration(lag)}, and ${what} allows for a delay ` +
        `of ${describeDuration(spare)}, so ${effect}: check for CPU overload, ` +
        'swapping, a slow disk or a paused virtual machine, or raise both lease timeouts',
    );
  };
}

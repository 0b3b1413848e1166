// Remembers for a while that a daemon's loop stood still, so that the daemon can report it to the cluster. Every
// report of that time mentions it, since a single report could be lost: a standstill often breaks the stream.
import { type Duration, type Instant, LONG_AGO } from './time.ts';

/** How long a standstill is reported. */
export const STANDSTILL_REMEMBERED: Duration = 600_000;

/** The longest recent standstill, as it is reported. */
export interface StandstillReport {
  readonly longest: Duration;
  /** How long ago it ended. */
  readonly since: Duration;
}

/** Remembers the longest recent stall of a daemon's event loop. */
export class Standstill {
  readonly #least: Duration;
  #longest: Duration = 0;
  #endedAt: Instant = LONG_AGO;

  /** `least`: shorter standstills are ignored. It is a heartbeat, since peers notice nothing shorter. */
  constructor(least: Duration) {
    this.#least = least;
  }

  /** Records that the loop stood still for `away`, until now. Returns whether that is long enough to report. */
  note(away: Duration, now: Instant): boolean {
    if (away < this.#least) return false;
    const forgotten = now >= this.#endedAt + STANDSTILL_REMEMBERED;
    // A short standstill must not hide a longer one just before it.
    if (forgotten || away >= this.#longest) {
      this.#longest = away;
      this.#endedAt = now;
    }
    return true;
  }

  /** Returns the standstill to report, or undefined if there was none recently. */
  told(now: Instant): StandstillReport | undefined {
    const since = now - this.#endedAt;
    return since < STANDSTILL_REMEMBERED ? { longest: this.#longest, since } : undefined;
  }
}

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

export class Standstill {
  readonly #least: Duration;
  #longest: Duration = 0;
  #endedAt: Instant = LONG_AGO;

  /** `least`: shorter standstills are ignored. It is a heartbeat, since peers notice nothing shorter. */
  constructor(least: Duration) {
    this.#least = least;
  }

  /** Notes that the loop stood still until now. Returns whether that is worth reporting. */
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

  /** The standstill to report; undefined: there was none recently. */
  told(now: Instant): StandstillReport | undefined {
    const since = now - this.#endedAt;
    return since < STANDSTILL_REMEMBERED ? { longest: this.#longest, since } : undefined;
  }
}

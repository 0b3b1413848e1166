// A token bucket: limits a rate, allows bursts, and remembers only one number.
import type { Duration, Instant } from './time.ts';

/** How many per second, and how many at once. */
export interface Rate {
  readonly rate: number;
  readonly burst: number;
}

export class TokenBucket {
  readonly #rate: Rate;
  #tokens: number;
  #at: Instant;

  constructor(rate: Rate, now: Instant) {
    this.#rate = rate;
    this.#tokens = rate.burst;
    this.#at = now;
  }

  /** Takes a token if there is one. Returns whether there was. */
  take(now: Instant): boolean {
    this.#fill(now);
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }

  /** Takes `count` tokens even if there are fewer. The caller then waits until the missing ones have arrived. */
  charge(count: number, now: Instant): void {
    this.#fill(now);
    this.#tokens -= count;
  }

  /**
   * How long until there is a token. Less than a microsecond counts as 0: added to a clock's time it may change
   * nothing.
   */
  wait(now: Instant): Duration {
    this.#fill(now);
    const wait = ((1 - this.#tokens) / this.#rate.rate) * 1_000;
    return wait < 0.001 ? 0 : wait;
  }

  #fill(now: Instant): void {
    const { rate, burst } = this.#rate;
    this.#tokens = Math.min(burst, this.#tokens + ((now - this.#at) / 1_000) * rate);
    this.#at = now;
  }
}

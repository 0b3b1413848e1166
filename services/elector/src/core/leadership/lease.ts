// Keeps both sides of a leader's lease: how long a grant binds the elector that gave it (Binding), and how long the
// leader may rely on it (LeaderLease). The granter is always bound for longer than the leader leads: it starts counting
// later, and adds the drift.
import { type Duration, type Instant, LONG_AGO, latest } from '@koi/lib/base/time';
import { boundFor } from '../facts/lease-lengths.ts';
import type { Times } from '../facts/options.ts';

/** P3: the elector to which this one is bound, until when, and what remains of all its earlier grants. */
export class Binding {
  readonly #length: Duration;
  #held: { readonly to: string; readonly term: number; readonly until: Instant } | undefined;
  /**
   * When each term's grants would have ended at their full length, even if they ended early. The residue follows from
   * this.
   */
  readonly #full = new Map<number, Instant>();

  constructor(times: Times) {
    this.#length = boundFor(times);
  }

  /** P3: binds from the receipt of the message that is granted, even before the grant is on disk. */
  bind(to: string, term: number, receivedAt: Instant): void {
    const until = receivedAt + this.#length;
    this.#held = { to, term, until };
    this.#full.set(term, latest(until, this.#full.get(term) ?? LONG_AGO));
    for (const [other, end] of this.#full) if (end <= receivedAt) this.#full.delete(other);
  }

  /** Returns the elector to which this one is bound now, or undefined if it is free. */
  to(now: Instant): string | undefined {
    return this.#held !== undefined && now < this.#held.until ? this.#held.to : undefined;
  }

  /** When the current binding ends. A time long ago if there is none. */
  get until(): Instant {
    return this.#held?.until ?? LONG_AGO;
  }

  /** P8: ends the binding to a resigned term. Its full length still counts as residue. */
  free(term: number): void {
    if (this.#held?.term === term) this.#held = undefined;
  }

  /** P3: for how long grants of other terms would still bind this elector if nothing had ended them early. */
  residue(term: number, now: Instant): Duration {
    let longest = 0;
    for (const [other, end] of this.#full) {
      if (other !== term) longest = Math.max(longest, end - now);
    }
    return longest;
  }
}

/** P7: the lease of a leader or claimant. It is counted from the sending of the rounds that were granted. */
export class LeaderLease {
  readonly #length: Duration;
  readonly #needed: number;
  readonly #sentAt = new Map<number, Instant>();
  readonly #granted = new Map<string, Instant>();

  /** `needed`: the number of electors that are a majority of the configured ones. */
  constructor(times: Times, needed: number) {
    this.#length = times.leaderLease;
    this.#needed = needed;
  }

  /** Records that a round is sent now. Rounds whose lease would be over are removed. */
  sent(round: number, now: Instant): void {
    this.#sentAt.set(round, now);
    for (const [old, at] of this.#sentAt) {
      if (at + this.#length > now) break;
      this.#sentAt.delete(old);
    }
  }

  /** Records that an elector has granted a round, which includes all earlier ones. */
  grantedBy(elector: string, round: number): void {
    const at = this.#sentAt.get(round);
    if (at === undefined) return;
    this.#granted.set(elector, latest(at, this.#granted.get(elector) ?? LONG_AGO));
  }

  /** Whether a majority has not yet granted the last round. */
  get unanswered(): boolean {
    // This compares starting times, because an end minus the lease's length may be rounded to a different time.
    return [...this.#sentAt.values()].some((at) => at > this.#decisive);
  }

  /** When the lease that a majority granted ends. A time long ago if there is none. */
  get end(): Instant {
    return this.#decisive + this.#length;
  }

  /** When the newest round that a majority has granted was sent. A time long ago if there is none. */
  get #decisive(): Instant {
    const newestFirst = [...this.#granted.values()].sort((a, b) => b - a);
    return newestFirst[this.#needed - 1] ?? LONG_AGO;
  }
}

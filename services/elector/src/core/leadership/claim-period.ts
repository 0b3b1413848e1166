// P6: decides whether a claim that has no majority yet goes on. It does so only while it waits for nothing but writes:
// a new claim would need the same writes again, and would never get them in time either.
import type { Instant } from '@koi/lib/base/time';

/** What the claimant's own disk does with its grant to itself. `stuck`: the write has failed, or hangs. */
export type OwnWrite = 'durable' | 'writing' | 'stuck';

/** One period of a claim, with the replies that have come in it. */
export class ClaimPeriod {
  readonly endsAt: Instant;
  readonly #granted = new Set<string>();
  readonly #writing = new Set<string>();
  /** Whether an elector can never grant the term. Its leader would have to resign at once (P7). */
  #isRefused = false;

  constructor(endsAt: Instant) {
    this.endsAt = endsAt;
  }

  noteGrant(elector: string): void {
    this.#granted.add(elector);
  }

  noteWriting(elector: string): void {
    this.#writing.add(elector);
  }

  noteFinalRefusal(): void {
    this.#isRefused = true;
  }

  /** Whether the claim would have a majority if the writes that are under way ended now. */
  awaitsOnlyWrites(own: OwnWrite, majority: number): boolean {
    if (own === 'stuck' || this.#isRefused) return false;
    if (own === 'durable' && this.#writing.size === 0) return false;
    return new Set([...this.#granted, ...this.#writing]).size + 1 >= majority;
  }

  /** Whether the electors that have granted are a majority without the claimant. */
  hasMajorityOfOthers(majority: number): boolean {
    return this.#granted.size >= majority;
  }
}

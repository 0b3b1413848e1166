// Starts the calls of one caller in their order, no faster than allowed. The others wait, so that an ordinary program
// with many calls gets an answer to each.
import type { Clock } from '../base/time.ts';
import { TokenBucket } from '../base/token-bucket.ts';
import * as limits from '../rpc/limits.ts';

export interface QueuedCall {
  /** Streams last for as long as their caller wants, so they do not count as running. */
  readonly isStream: boolean;
  start(): void;
}

export class CallQueue {
  readonly #clock: Clock;
  readonly #starts: TokenBucket;
  readonly #waste: TokenBucket;
  /** The oldest comes first. */
  readonly #waiting = new Set<QueuedCall>();
  readonly #running = new Set<QueuedCall>();
  #hasTimer = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#starts = new TokenBucket(limits.CALLS_PER_CALLER, clock.now());
    this.#waste = new TokenBucket(limits.CALLS_WASTED, clock.now());
  }

  /** Whether too many calls were lately cancelled while they waited, or found no room. */
  get isFlooded(): boolean {
    return this.#waste.wait(this.#clock.now()) > 0;
  }

  /** Starts a call now or later. False: there is no room for it to wait. */
  add(call: QueuedCall): boolean {
    if (this.#waiting.size >= limits.CALLS_WAITING_MAX) {
      this.#waste.take(this.#clock.now());
      return false;
    }
    this.#waiting.add(call);
    this.#startDue();
    return true;
  }

  /** Removes a call that has ended, or that its caller has cancelled. */
  remove(call: QueuedCall): void {
    if (this.#waiting.delete(call)) this.#waste.take(this.#clock.now());
    else if (this.#running.delete(call)) this.#startDue();
  }

  #startDue(): void {
    for (const call of this.#waiting) {
      if (this.#hasTimer || this.#running.size >= limits.CALLS_RUNNING_MAX) return;
      const now = this.#clock.now();
      const wait = this.#starts.wait(now);
      if (wait > 0) {
        this.#hasTimer = true;
        this.#clock.at(now + wait, () => this.#wake(), 'idle');
        return;
      }
      this.#starts.charge(1, now);
      this.#waiting.delete(call);
      if (!call.isStream) this.#running.add(call);
      call.start();
    }
  }

  #wake(): void {
    this.#hasTimer = false;
    this.#startDue();
  }
}

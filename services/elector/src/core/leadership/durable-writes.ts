// Writes the elector's record to disk without blocking, and runs callbacks when a write is durable.
import { type Duration, type Instant, NEVER } from '@koi/lib/base/time';
import type { Effect, ElectorRecord } from '../facts/effect.ts';

/** A failed write is repeated after this many times the time that makes a write overdue. */
export const DISK_RETRY_SHARE = 5;

/** P6: a write hangs if it takes longer than this, and longer than twice the last one. */
export const WRITE_HANGS_AFTER: Duration = 10_000;

type Waiter = { readonly number: number; readonly run: (now: Instant) => void };

export class DurableWrites {
  readonly #outputs: { add(effect: Effect): void };
  /** If a write takes longer than this, the elector may not stand (P4). */
  readonly #overdueAfter: Duration;
  #number = 0;
  #durable = 0;
  #pendingSince: Instant | undefined;
  /** How long the last write took. */
  #lastTook: Duration = 0;
  #newest: ElectorRecord | undefined;
  /** When a failed write is repeated. */
  retryAt: Instant = NEVER;
  /** Why the last write failed. Empty if it succeeded. */
  problem = '';
  /**
   * The oldest and the newest callback for each purpose. So their number is limited, and the oldest one runs even if
   * writes arrive faster than the disk can store them.
   */
  readonly #waiters = new Map<string, readonly Waiter[]>();

  constructor(outputs: { add(effect: Effect): void }, overdueAfter: Duration) {
    this.#outputs = outputs;
    this.#overdueAfter = overdueAfter;
  }

  /** Asks for a record to be written. Returns the number of this write. */
  write(record: ElectorRecord, now: Instant): number {
    this.#number += 1;
    this.#newest = record;
    this.#pendingSince ??= now;
    this.retryAt = NEVER;
    this.#outputs.add({ kind: 'persist', number: this.#number, record });
    return this.#number;
  }

  /** Calls `run` when the write with this number is durable, or immediately if it is already. */
  whenDurable(purpose: string, number: number, now: Instant, run: (now: Instant) => void): void {
    if (this.#durable >= number) {
      run(now);
      return;
    }
    const [oldest] = this.#waiters.get(purpose) ?? [];
    const newest = { number, run };
    this.#waiters.set(purpose, oldest === undefined ? [newest] : [oldest, newest]);
  }

  /** Records that all writes up to this number are on disk, and runs their callbacks. */
  persisted(number: number, now: Instant): void {
    this.#durable = Math.max(this.#durable, number);
    if (this.problem === '') this.#lastTook = now - (this.#pendingSince ?? now);
    this.problem = '';
    this.#pendingSince = this.#durable >= this.#number ? undefined : now;
    const ready: Waiter[] = [];
    for (const [purpose, waiters] of this.#waiters) {
      ready.push(...waiters.filter((waiter) => waiter.number <= this.#durable));
      const left = waiters.filter((waiter) => waiter.number > this.#durable);
      if (left.length > 0) this.#waiters.set(purpose, left);
      else this.#waiters.delete(purpose);
    }
    for (const waiter of ready) waiter.run(now);
  }

  /** Records a failed write and schedules its retry, unless a newer write was requested. */
  failed(number: number, reason: string, now: Instant): void {
    if (number < this.#number) return;
    this.problem = reason;
    this.retryAt = now + DISK_RETRY_SHARE * this.#overdueAfter;
  }

  /** Repeats a failed write if its retry is due. */
  expire(now: Instant): void {
    if (now < this.retryAt || this.#newest === undefined) return;
    this.write(this.#newest, now);
  }

  /** P4: whether no write has failed or is overdue. */
  sound(now: Instant): boolean {
    return this.#writesWithin(this.#overdueAfter, now);
  }

  /** P6: whether no write has failed or hangs, so that it is worth waiting for this disk. */
  works(now: Instant): boolean {
    return this.#writesWithin(Math.max(WRITE_HANGS_AFTER, 2 * this.#lastTook), now);
  }

  #writesWithin(limit: Duration, now: Instant): boolean {
    if (this.problem !== '') return false;
    return this.#pendingSince === undefined || now < this.#pendingSince + limit;
  }
}

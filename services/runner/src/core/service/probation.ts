// The probation of a service that was added to a running host. Nobody depends on it yet, so until it has worked here,
// its failures concern only itself, and it is tried again.
import { type Duration, type Instant, NEVER } from '@koi/lib/base/time';
import type { ProbationRecord } from '../facts/record.ts';

/**
 * How long a service must run to prove that it works. A program with a wrong setting often ends only a moment after its
 * start.
 */
export const PROVES_AFTER: Duration = 3_000;

/**
 * How often a new service may make this host give up the role of master. The host with its data may not be ready the
 * first time.
 */
export const DECLINES_MAX = 2;

export class Probation {
  /** Whether the service has worked as a standby. Then only its first promotion is still on probation. */
  hasStoodBy: boolean;
  /** Whether it works on the master, so that people depend on it. */
  isNeeded: boolean;
  /** Its last failure, until it has worked. Empty: none. */
  failure: string;
  /** How often it has made this host give up the role of master, with its present files. */
  declines = 0;
  /** When its present state has lasted long enough. */
  #provesAt: Instant = NEVER;
  /** When a status has to check that the service still works. */
  #statusDueAt: Instant = NEVER;

  constructor({
    hasStoodBy = false,
    isNeeded = false,
    failure = '',
  }: Partial<ProbationRecord> = {}) {
    this.hasStoodBy = hasStoodBy;
    this.isNeeded = isNeeded;
    this.failure = failure;
  }

  get record(): ProbationRecord {
    return { hasStoodBy: this.hasStoodBy, isNeeded: this.isNeeded, failure: this.failure };
  }

  get deadline(): Instant {
    return this.#statusDueAt;
  }

  /** Returns true, only once, when the status that should prove the service is due. */
  takeDueStatus(now: Instant): boolean {
    if (now < this.#statusDueAt) return false;
    this.#statusDueAt = NEVER;
    return true;
  }

  /** Restarts the time of proof, after the service was started or promoted, or its scripts or settings have changed. */
  startAnew(now: Instant): void {
    this.#provesAt = now + PROVES_AFTER;
    this.#statusDueAt = this.#provesAt;
  }

  /**
   * Returns, after a good status, whether the service has worked for long enough. Starts the time of proof if it is not
   * running.
   */
  isProvedAt(now: Instant): boolean {
    if (this.#provesAt === NEVER) this.startAnew(now);
    return now >= this.#provesAt;
  }

  fail(text: string): void {
    this.hasStoodBy = false;
    this.failure = text;
    this.#provesAt = NEVER;
    this.#statusDueAt = NEVER;
  }
}

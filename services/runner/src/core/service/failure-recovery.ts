// Remembers failures, and decides when this runner tries again: automatically after a delay, or when an administrator
// says so. The leader and administrators see the list of failures.
import {
  type Duration,
  describeDuration,
  type Instant,
  LONG_AGO,
  NEVER,
  type WallTime,
} from '@koi/lib/base/time';
import type { FailureReport } from '@koi/lib/protocol/report';
import type { RunnerOptions } from '../facts/options.ts';
import { LOST_RECORD, type RecoveryRecord, type Writable } from '../facts/record.ts';

export const FAILURES_REMEMBERED = 10;

/** Each report has all failures, so only the last ones keep their output. */
const OUTPUTS_REMEMBERED = 3;

/** Without a limit on the attempts, those after the first 120 come once a minute, and no growing delay exceeds that. */
const UNLIMITED = { quickAttempts: 120, delay: 60_000 };

export type ServiceFailure = Omit<FailureReport, 'at'>;

export class Recovery {
  readonly #options: Pick<RunnerOptions, 'recovery'>;
  /** The state that is stored for the next process. */
  readonly #kept: Writable<RecoveryRecord>;
  /** Whether a `recover` command is pending. */
  #ordered = false;

  /** `found`: the record of the previous process (M6). */
  constructor(options: Pick<RunnerOptions, 'recovery'>, found = LOST_RECORD.recovery) {
    this.#options = options;
    this.#kept = { ...found };
  }

  /** The record for the next process (M6). */
  get record(): RecoveryRecord {
    return { ...this.#kept, forgetAt: this.forgetAt };
  }

  /** When the present failure is forgotten. Never, if all attempts are used up. */
  get forgetAt(): Instant {
    return this.#ordered ? LONG_AGO : this.#kept.forgetAt;
  }

  get failures(): readonly FailureReport[] {
    return this.#kept.failures;
  }

  /** The time since the last failure. An automatic recovery does not reset it, only `koi-admin recover` does. */
  sinceFailure(now: Instant): Duration | undefined {
    return this.#kept.remembered ? now - this.#kept.last : undefined;
  }

  /** Remembers a failure, and decides when it is forgotten. Returns the consequence as a sentence. */
  fail(now: Instant, at: WallTime, failed: ServiceFailure): string {
    if (now - this.#kept.last >= this.#options.recovery.reset) this.#kept.count = 0;
    this.#kept.last = now;
    this.#kept.remembered = true;
    this.#kept.forgetAt = NEVER;
    this.resume(now);
    this.note(at, failed);
    if (this.#ordered) return 'this runner counts as failed until all services are down';
    const { forgetAt } = this;
    const until =
      forgetAt === NEVER
        ? 'until an administrator tells it to recover'
        : `for ${describeDuration(forgetAt - now)}`;
    return `this runner counts as failed ${until}: taking down all services`;
  }

  /** Decides when a failure is forgotten, if a previous process has not done so (M6). */
  resume(now: Instant): void {
    const { attempts, delay, factor } = this.#options.recovery;
    const { forgetAt, count } = this.#kept;
    if (forgetAt !== NEVER || (attempts !== undefined && count >= attempts)) return;
    const grown = delay * factor ** count;
    const longest = Math.max(delay, UNLIMITED.delay);
    const unlimited = count < UNLIMITED.quickAttempts ? Math.min(grown, longest) : longest;
    this.#kept.forgetAt = now + (attempts === undefined ? unlimited : grown);
  }

  /** Adds an event to the list that administrators see, without failing this runner. */
  note(at: WallTime, event: ServiceFailure): void {
    const all = [...this.#kept.failures, { at, ...event }].slice(-FAILURES_REMEMBERED);
    const older = all.slice(0, -OUTPUTS_REMEMBERED).map(({ output: _, ...failure }) => failure);
    this.#kept.failures = [...older, ...all.slice(-OUTPUTS_REMEMBERED)];
  }

  /** Forgets the failure here; the services forget theirs separately. Returns a sentence for the log. */
  forget(): string {
    if (!this.#ordered) this.#kept.count += 1;
    const why = this.#ordered ? 'on request' : `automatically, attempt ${this.#kept.count}`;
    this.#ordered = false;
    this.#kept.forgetAt = NEVER;
    return `failures were cleared ${why}: services can start again`;
  }

  /**
   * Applies the leader's count of `recover` commands. Returns true if there is a new command; the first count is only a
   * baseline.
   */
  hear(counter: number): boolean {
    const base = this.#kept.counter;
    this.#kept.counter = counter;
    if (base === undefined || counter <= base) return false;
    this.#kept.count = 0;
    this.#kept.remembered = false;
    this.#ordered = true;
    return true;
  }

  /** Drops a `recover` command that found no failure. */
  settle(): void {
    this.#ordered = false;
  }
}

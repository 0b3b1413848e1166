// Tries something again and again in the background, and keeps the last result for the checks (A4).
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Probe } from '../core/facts/check.ts';
import { NoAnswer, now } from './waiting.ts';

/** The longest interval after a failed attempt, so that koi is ready soon after the remedy. */
const RETRY_AFTER: Duration = 2_000;

/** The time after which a running attempt counts as failed, until it does end. */
const ANSWER_MAX: Duration = 5_000;

/** The duration from which a failed attempt counts as having waited. An earlier error is an answer, not a timeout. */
const WAIT_MIN: Duration = 1_000;

/** A definite negative answer. Unlike silence, it will not change by itself. */
export class Refusal extends Error {}

/** The server works, but its clients use all connections. */
export class ServerFull extends Refusal {}

/** The server has accepted koi's login, and refuses only a query. This predicts nothing about a takeover. */
export class Withheld extends Refusal {}

export class RepeatedProbe<Value = void> {
  readonly #attempt: () => Promise<Value>;
  readonly #onChange: () => void;
  #result: Probe | undefined;
  #running: { readonly since: Instant; readonly end: Promise<void> } | undefined;
  #circumstances = '';
  /** What the last attempt has found, if it has succeeded. */
  value: Value | undefined;

  /** `onChange` is called when the probe begins or ceases to fail. */
  constructor(attempt: () => Promise<Value>, onChange = () => {}) {
    this.#attempt = attempt;
    this.#onChange = onChange;
  }

  /**
   * The last attempt's result, or a silent failure if the running attempt is overdue. Undefined if there is neither.
   */
  get result(): Probe | undefined {
    const since = this.#running?.since;
    if (since === undefined || now() - since < ANSWER_MAX) return this.#result;
    const before = this.#result?.failure?.since ?? since;
    const why = new NoAnswer(ANSWER_MAX).message;
    return {
      triedAt: since,
      failure: { kind: 'silent', why, since: before, hasWaited: true },
    };
  }

  /**
   * Begins an attempt if the last one is older than `every`, or was made in other circumstances. Resolves at once
   * if there is a result already, and otherwise with the first one.
   */
  refresh(every: Duration, circumstances = ''): Promise<void> {
    const last = this.#result;
    const isOld =
      last === undefined ||
      now() - last.triedAt >= (last.failure ? Math.min(every, RETRY_AFTER) : every);
    if (this.#running === undefined && (isOld || circumstances !== this.#circumstances)) {
      this.#circumstances = circumstances;
      const since = now();
      this.#running = { since, end: this.#try(since) };
    }
    return (last === undefined ? this.#running?.end : undefined) ?? Promise.resolve();
  }

  /**
   * Like `refresh`, but also waits for an attempt that it starts. An attempt that already hangs delays nobody again.
   */
  async refreshAndWait(every: Duration): Promise<void> {
    const wasRunning = this.#running !== undefined;
    const firstResult = this.refresh(every);
    await (wasRunning ? firstResult : this.#running?.end);
  }

  /** Resolves at the end of an attempt that has begun after this call. */
  async repeat(): Promise<void> {
    await this.#running?.end;
    void this.refresh(0, this.#circumstances);
    await this.#running?.end;
  }

  /** Discards the last result when it no longer predicts anything, as after a restart of the server. */
  forget(): void {
    this.#result = undefined;
    this.value = undefined;
  }

  async #try(triedAt: Instant): Promise<void> {
    let failure: Probe['failure'];
    try {
      this.value = await this.#attempt();
    } catch (error) {
      const kind = error instanceof Refusal ? 'refused' : 'silent';
      const before = this.#result?.failure;
      failure = {
        kind,
        why: messageOf(error),
        since: before?.kind === kind ? before.since : triedAt,
        hasWaited: now() - triedAt >= WAIT_MIN,
        ...(error instanceof ServerFull && { isFull: true }),
        ...(error instanceof Withheld && { isWithheld: true }),
      };
      this.value = undefined;
    }
    const hasChanged = this.result === undefined || this.result.failure?.kind !== failure?.kind;
    this.#running = undefined;
    this.#result = { triedAt, ...(failure && { failure }) };
    if (hasChanged) this.#onChange();
  }
}

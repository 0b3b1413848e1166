// The restarts of one service on its host: how many it has had, when the next one is due, and whether it runs steadily
// again (F1, F2, F4, F7). containment.ts decides which failures lead to one.
import { type Duration, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { RestartStage, RestartsRecord } from '../facts/record.ts';

/** F2: after the quick restarts, the pause before the next one doubles from the first of these times to the second. */
const PAUSE_MIN: Duration = 1_000;
export const PAUSE_MAX: Duration = 30_000;

/** F4: a service keeps failing if it has run for less than this since its last failure. */
const RECURS_WITHIN: Duration = 60_000;

/** F4: such a service then has to run for twice as long as it did, and at least for this time. */
export const PROOF_TIME_MIN: Duration = 10_000;

export class Restarts {
  stage: RestartStage = 'none';
  /** When the service may start again. NEVER: no restart is scheduled. */
  dueAt: Instant = NEVER;
  /** F1: the number of quick restarts since the last long period without failures. */
  count = 0;
  /** All its restarts after failures. */
  total = 0;
  /** Its last failure, until it runs steadily again. Empty: none. */
  failure = '';
  failedAt: Instant | undefined;
  /** Whether it has failed as master. Then running as a standby proves nothing. */
  hasFailedAsMaster = false;
  /** The digest of the host's packages and paths in the first survey after the failure. */
  installation: string | undefined;
  /** How long it has to run until its failure is over. 0: it only has to come up. */
  proofTime: Duration = 0;
  /** When a status has to check that the service has run for `proofTime`. */
  statusDueAt: Instant = NEVER;
  /** F7: the number of the last order; 0: none. */
  order = 0;
  /** Since when it runs again. NEVER: it has not come up since its last failure. */
  #upSince: Instant = NEVER;
  #pause: Duration = 0;

  /** `found`: the record of the previous process (M6). */
  constructor(found?: RestartsRecord) {
    Object.assign(this, found);
  }

  /** The record for the next process (M6). Undefined: there is nothing to keep. */
  get record(): RestartsRecord | undefined {
    const { stage, count, total, failure, failedAt, hasFailedAsMaster, proofTime, order } = this;
    if (stage === 'none' && failedAt === undefined && total + order === 0) return undefined;
    const { installation } = this;
    const record = { stage, count, total, failure, failedAt, hasFailedAsMaster, proofTime, order };
    return { ...record, ...(installation && { installation }) };
  }

  /** Whether a restart is scheduled, before which the service must not start. */
  get waits(): boolean {
    return this.dueAt !== NEVER;
  }

  /** Records a failure. `calm`: after this time without one, earlier restarts no longer count. */
  fail(text: string, asMaster: boolean, calm: Duration, now: Instant): void {
    if (now - (this.failedAt ?? LONG_AGO) >= calm) this.count = 0;
    const ran = Math.max(0, now - this.#upSince);
    const recurs = this.failure !== '' || (this.#upSince !== NEVER && ran < RECURS_WITHIN);
    const needed = Math.max(PROOF_TIME_MIN, 2 * Math.min(ran, RECURS_WITHIN), this.proofTime);
    this.proofTime = recurs ? needed : 0;
    this.failure = text;
    this.failedAt = now;
    this.hasFailedAsMaster ||= asMaster;
    this.installation = undefined;
    this.#upSince = NEVER;
    this.statusDueAt = NEVER;
  }

  /** F2: returns the pause before the next restart, which is longer each time. */
  nextPause(): Duration {
    this.#pause = Math.min(PAUSE_MAX, Math.max(PAUSE_MIN, 2 * this.#pause));
    return this.#pause;
  }

  /** Ends the present pause, since the cause of the failure may be gone. */
  hurry(): void {
    this.#pause = 0;
    if (this.waits) this.dueAt = LONG_AGO;
  }

  /**
   * Records whether the service runs in the role in which it has failed. Clears the failure if it leaves that role
   * after at least `PROOF_TIME_MIN`.
   */
  noteRunning(runs: boolean, now: Instant): void {
    if (runs === (this.#upSince !== NEVER)) return;
    // A switchover cuts the time of proof short. That must not prevent a switchover back.
    if (now >= this.#upSince + PROOF_TIME_MIN) this.endFailure();
    this.#upSince = runs ? now : NEVER;
    this.statusDueAt = this.#upSince + this.proofTime;
  }

  /** Whether it has run for long enough since its last failure. */
  isSteady(now: Instant): boolean {
    return now >= this.#upSince + this.proofTime;
  }

  /** Clears the failure. The restarts still count. */
  endFailure(): void {
    this.failure = '';
    this.hasFailedAsMaster = false;
    this.installation = undefined;
    this.proofTime = 0;
    this.statusDueAt = NEVER;
    this.#pause = 0;
  }
}

// Decides when the status script of a service runs, and how many equal results in a row count.
import type { StatusRule } from '@koi/lib/base/service-action';
import { type Duration, type Instant, NEVER } from '@koi/lib/base/time';

/** The longest pause in status runs that a service can ask for. It may hang without asking for its status. */
export const REST_MAX: Duration = 60_000;

export class StatusSchedule {
  deadline: Instant = NEVER;
  /** Whether the status script runs as soon as the service has nothing else to do. */
  due = true;
  #restsUntil: Instant = 0;
  /** False: the next result may come from a script that has started before the members changed. */
  #mayRest = true;
  #bad = 0;
  #good = 0;

  /** Makes the status due if the service has an interval of its own, and that has passed. */
  refresh({ every }: StatusRule = {}, now: Instant): void {
    if (every === undefined) {
      this.deadline = NEVER;
      return;
    }
    if (this.deadline === NEVER) this.deadline = now + every;
    if (now < this.deadline) return;
    this.due = true;
    this.deadline = now + every;
  }

  /** Pauses the regular status runs for the time that the service's last script has asked for, up to `REST_MAX`. */
  rest(wanted: Duration = 0, { every }: StatusRule = {}, now: Instant): void {
    const length = this.#mayRest ? wanted : 0;
    this.#mayRest = true;
    this.#restsUntil = now + Math.min(length, REST_MAX);
    if (every === undefined) return;
    if (length > 0) this.deadline = Math.max(this.#restsUntil, now + every);
    else this.deadline = Math.min(this.deadline, now + every);
  }

  /** Ends a pause in status runs, because the members have changed: a service that watches itself cannot see that. */
  endRest(now: Instant): void {
    if (now < this.#restsUntil) this.due = true;
    this.#restsUntil = 0;
    this.#mayRest = false;
  }

  /** Makes the status due, unless the service has an interval of its own or has asked for a pause. */
  demandRound(now: Instant): void {
    if (this.deadline === NEVER && now >= this.#restsUntil) this.due = true;
  }

  /** Counts a bad status. True: there were enough in a row for a failure. */
  bad({ fall = 1 }: StatusRule = {}): boolean {
    this.#good = 0;
    this.#bad += 1;
    return this.#bad >= fall;
  }

  /** Counts a good status. True: there were enough in a row for a backup to be promoted again. */
  good({ rise = 1 }: StatusRule = {}): boolean {
    this.#bad = 0;
    this.#good += 1;
    return this.#good >= rise;
  }

  /** Forgets the results so far, since the service starts again. */
  reset(): void {
    this.#bad = 0;
    this.#good = 0;
  }
}

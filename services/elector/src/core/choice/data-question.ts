// Before a master is chosen, asks all runners how much data their services have. They answer while a dead master's
// lease runs out, so this delays no failover. Clusters whose services never report their data are not asked.
// The same question gives the leader a fresh status of a master that is about to be told to step down (M15).
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import type { Waiting } from '../facts/view.ts';
import type { Roster, RosterEntry } from './roster.ts';

/** The longest time that a choice waits for answers. */
export const DATA_WAIT: Duration = 1_000;

/** An older answer is asked for again. */
export const DATA_AGE_MAX: Duration = 3_000;

/** The leader's numbered request that all runners report how much data they have. */
export class DataQuestion {
  readonly #term: number;
  readonly #roster: Roster;
  #asked = 0;
  #askedAt: Instant = LONG_AGO;
  #near = false;

  constructor(term: number, roster: Roster) {
    this.#term = term;
    this.#roster = roster;
  }

  /** The number of the current question. 0 if there is none. No two leaders use the same number. */
  get number(): number {
    return this.#asked === 0 ? 0 : this.#term * 1_000_000 + this.#asked;
  }

  /**
   * Asks a new question when an election becomes near, and again when the answers are too old. `near`: a master must be
   * chosen soon, or as soon as possible.
   */
  update(near: boolean, now: Instant): void {
    const begins = near && !this.#near;
    this.#near = near;
    if (!near || (!begins && now < this.#askedAt + DATA_AGE_MAX)) return;
    if (this.#roster.all().some(reportsData)) this.ask(now);
  }

  /** Asks a new question, and returns its number. */
  ask(now: Instant): number {
    this.#asked += 1;
    this.#askedAt = now;
    return this.number;
  }

  /** Returns the wait for the first candidate that has not answered, or undefined if no answer is awaited. */
  awaited(candidates: readonly RosterEntry[], now: Instant): Waiting | undefined {
    const until = this.#askedAt + DATA_WAIT;
    if (now >= until || candidates.length < 2) return undefined;
    const late = candidates.find(
      (entry) => reportsData(entry) && entry.report?.dataRound !== this.number,
    );
    if (late === undefined) return undefined;
    return {
      rule: 'data-awaited',
      text: `${late.name} has not yet reported how much data it has`,
      until,
    };
  }

  get deadline(): Instant {
    return this.#near ? this.#askedAt + DATA_WAIT : LONG_AGO;
  }
}

/** Whether any service of the runner reports how much data it has. */
export function reportsData({ report }: RosterEntry): boolean {
  return report?.services.some(({ data }) => data !== undefined) === true;
}

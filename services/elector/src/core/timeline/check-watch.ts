// Records in the timeline when checks of a runner's services begin to fail, and when none fails any more. The timeline
// has little room, so a check that fails again and again is recorded once.
import { type Duration, describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import type { Report } from '@koi/lib/protocol/report';
import {
  describeFailedChecks,
  type FailedCheck,
  failedChecks,
  hasFailedCheck,
  isAwaitedApplication,
} from '../choice/failed-checks.ts';
import { CHANGE } from '../facts/rule-names.ts';
import type { EventNote } from './timeline-writer.ts';

/** For how long no check may fail before that is recorded. */
export const CHECKS_CALM: Duration = 30_000;

/** The most checks of a runner that are recorded before it has been calm. A script may make up new names for ever. */
const RECORDED_MAX = 16;

/** The checks of one runner. */
export class CheckWatch {
  readonly #runner: string;
  /** Whether the last recorded event says that a check has failed. */
  #isFailing: boolean;
  /**
   * The failed checks that are in the timeline. Undefined if an earlier leader has recorded them, and the runner has
   * not reported any to this one yet.
   */
  #recorded: Set<string> | undefined;
  #calmSince: Instant = NEVER;

  constructor(runner: string, isFailing: boolean) {
    this.#runner = runner;
    this.#isFailing = isFailing;
    this.#recorded = isFailing ? undefined : new Set();
  }

  /** Returns the event to record, if there is one. `report`: undefined if the runner is not heard. */
  update(report: Report | undefined, now: Instant): EventNote | undefined {
    if (report === undefined || hasFailedCheck(report)) {
      this.#calmSince = NEVER;
      return (
        report &&
        this.#onFailed(failedChecks(report).filter((check) => !isAwaitedApplication(check)))
      );
    }
    if (!this.#isFailing) return undefined;
    this.#calmSince = Math.min(this.#calmSince, now);
    if (now < this.#calmSince + CHECKS_CALM) return undefined;
    this.#isFailing = false;
    this.#recorded = new Set();
    const text = `${this.#runner} has had no failed checks for ${describeDuration(CHECKS_CALM)}`;
    return { subject: this.#runner, rule: CHANGE.checksPassed, text };
  }

  #onFailed(failed: readonly FailedCheck[]): EventNote | undefined {
    const keyOf = ({ service, name }: FailedCheck) => `${service}/${name}`;
    const recorded = this.#recorded ?? new Set(failed.map(keyOf));
    this.#recorded = recorded;
    const fresh = failed.filter((check) => !recorded.has(keyOf(check)));
    if (fresh.length === 0 || recorded.size >= RECORDED_MAX) return undefined;
    for (const check of fresh) recorded.add(keyOf(check));
    this.#isFailing = true;
    const text = describeFailedChecks(this.#runner, fresh) ?? '';
    return { subject: this.#runner, rule: CHANGE.checkFailed, text };
  }
}

// M15: a master cannot decline a demotion, a stop or a forced switchover. So before the leader accepts such an order,
// it asks for a new status, which shows what the step-down would destroy now. It also asks before it refuses an order
// because of such data, which the administrator may have just removed.
import type { Duration, Instant } from '@koi/lib/base/time';
import { mayAskMaster } from '../choice/step-down-loss.ts';
import type { Mastership } from './mastership.ts';

/** The longest wait. An administrator must be able to take the role from a master whose status hangs. */
export const INQUIRY_MAX: Duration = 10_000;

/** One question to the masters of these groups. */
export class StepDownInquiry {
  readonly deadline: Instant;
  readonly #questions: readonly { readonly mastership: Mastership; readonly number: number }[];

  constructor(masterships: readonly Mastership[], now: Instant) {
    this.deadline = now + INQUIRY_MAX;
    this.#questions = masterships.map((mastership) => {
      return { mastership, number: mastership.question.ask(now) };
    });
  }

  /** Whether a master has not answered yet, and still can. */
  isOpen(now: Instant): boolean {
    if (now >= this.deadline) return false;
    return this.#questions.some(({ mastership, number }) => {
      const input = mastership.selection.ruleInput(now);
      const { master } = input.charter;
      const answered = input.roster.get(master)?.report?.dataRound ?? 0;
      return answered < number && mayAskMaster(master, input);
    });
  }
}

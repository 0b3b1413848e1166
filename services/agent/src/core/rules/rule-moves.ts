// The moves that the rules of all databases make.
import type { Duration } from '@koi/lib/base/time';
import { type InCall, type Outcome, outcomeOf } from '../facts/call-memory.ts';
import type { AnyStep, End, Ending, Move, Reports } from '../facts/move.ts';
import type { Rule } from './rule-table.ts';

/**
 * Returns a move that takes `step` and logs `say`, or undefined if this call has already taken the step. So no call
 * repeats a step that does not help.
 */
export function once<const Step extends AnyStep>(
  situation: InCall<Outcome>,
  step: Step,
  say?: string,
): Move<Step> | undefined {
  if (outcomeOf(situation, step) !== undefined) return undefined;
  return { kind: 'step', step, ...(say !== undefined && { say }) };
}

/** Returns a move that waits a moment before the next observation, or undefined once the call has run for `limit`. */
export function waitUpTo(
  { elapsed }: { readonly elapsed: Duration },
  limit: Duration,
): Move<never> | undefined {
  if (elapsed >= limit) return undefined;
  // Poll less often if the condition was not met at once.
  return { kind: 'wait', duration: elapsed < 300 ? 10 : 50 };
}

/** Returns the move that ends the call with the exit code `ending`, an optional log message and optional reports. */
export function end(ending: Ending, say?: string, reports?: Reports): End {
  return { kind: 'end', ending, ...(say !== undefined && { say }), ...(reports && { reports }) };
}

/** Returns a rule that fails the call if one of its steps has failed for which `isNeeded` is true. */
export function stepFailed(isNeeded: (step: AnyStep) => boolean): Rule<InCall<Outcome>, never> {
  return {
    name: 'step-failed',
    about: 'If a necessary step has failed, the call fails.',
    move: ({ memory }) => {
      const failed = memory.outcomes.find(
        ({ step, failure }) => failure !== undefined && isNeeded(step),
      );
      return failed && end('failed', failed.failure);
    },
  };
}

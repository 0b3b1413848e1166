// What the decisions of every database remember of a call. A new agent process starts without any memory, so no
// promise rests on it.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Invocation } from './invocation.ts';
import type { AnyStep } from './move.ts';

/** How a step has ended. A database adds what its steps find. */
export interface Outcome<Step extends AnyStep = AnyStep> {
  readonly step: Step;
  /** Why the step has failed. */
  readonly failure?: string;
  /**
   * The step failed before it changed anything that matters, so another host may be promoted without a failure here.
   */
  readonly isHarmless?: boolean;
  /** How long the step took. */
  readonly duration?: Duration;
}

export interface CallMemory<Result extends Outcome = Outcome> {
  /** When the present call started, and the outcomes of the steps that it has taken. */
  readonly startedAt: Instant;
  readonly outcomes: readonly Result[];
  /** The message of the last status, which the next status does not log again. */
  readonly said?: string | undefined;
}

/** The part of every database's situation that tells what the call has done. */
export interface InCall<Result extends Outcome> {
  readonly memory: CallMemory<Result>;
}

/** What the rules of every database know beside the snapshot. */
export interface CallFacts<Memory extends CallMemory> {
  readonly invocation: Invocation;
  readonly memory: Memory;
  readonly now: Instant;
  /** How long the call has taken so far. */
  readonly elapsed: Duration;
}

/** Bundles the arguments for the rules, and adds the time since the start of the call. */
export function callFactsOf<Memory extends CallMemory>(
  invocation: Invocation,
  memory: Memory,
  now: Instant,
): CallFacts<Memory> {
  return { invocation, memory, now, elapsed: now - memory.startedAt };
}

/** Returns how long the call has taken apart from its steps, which a slow disk prolongs. */
export function elapsedBesideSteps({ elapsed, memory }: CallFacts<CallMemory>): Duration {
  return memory.outcomes.reduce((left, { duration = 0 }) => left - duration, elapsed);
}

/** Returns the memory for a call that starts at `now`: without the step outcomes of the previous call. */
export function atCallStart<Memory extends CallMemory>(memory: Memory, now: Instant): Memory {
  return { ...memory, startedAt: now, outcomes: [] };
}

/** Returns the memory with a step's outcome appended. */
export function withOutcome<Memory extends CallMemory>(
  memory: Memory,
  outcome: Memory['outcomes'][number],
): Memory {
  return { ...memory, outcomes: [...memory.outcomes, outcome] };
}

/**
 * Returns the latest outcome of this step, with equal arguments, in the present call. Undefined if the call has not
 * taken it.
 */
export function outcomeOf<Result extends Outcome>(
  { memory }: InCall<Result>,
  step: Result['step'],
): Result | undefined {
  return memory.outcomes.findLast((outcome) => deepEqual(outcome.step, step));
}

/** Returns the outcome of the present call's last step of this kind, or undefined if it has taken none. */
export function lastOutcome<Result extends Outcome>(
  { memory }: InCall<Result>,
  kind: Result['step']['kind'],
): Result | undefined {
  return memory.outcomes.findLast(({ step }) => step.kind === kind);
}

// Takes the steps of a plan one after the other, or only prints them. Each can be taken twice, so a command that was
// interrupted can be typed again.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { formatDuration } from '@koi/lib/config/config-duration';
import { printAnswer } from '@koi/lib/terminal/answer';
import { EXIT, refused } from '@koi/lib/terminal/command-failure';
import { liveLine } from '@koi/lib/terminal/live-line';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { interruptionOf } from './interruption.ts';
import type { ShellResult } from './shell-host.ts';

const WAIT_MAX: Duration = 600_000;
const POLL_INTERVAL: Duration = 300;

/**
 * The time for which a command is retried while nobody leads. After electors have restarted, the one with the highest
 * priority takes over again, and nobody leads for a moment.
 */
const ELECTION_MAX: Duration = 20_000;

const AGAIN = 'fix the problem, then run the same command again to continue';

interface Kinded {
  readonly kind: string;
}

/**
 * One step of a plan, as data. The type parameter is the union of the kinds of steps that such plans have, besides
 * remarks.
 */
export type StepOf<Work extends Kinded> = (Work | { readonly kind: 'remark' }) & {
  /** What it does, such as "starts koi on a". */
  readonly title: string;
  /** The state in which a failure of this step leaves the cluster, as a hint for the user. */
  readonly leaves?: string;
  /** How long it may wait, unless --timeout is given. */
  readonly limit?: Duration;
};

/** Returns a step that only prints its title. */
export function remark(title: string): StepOf<never> {
  return { kind: 'remark', title };
}

/** The result of one attempt at a step. */
export type Outcome =
  /** `notes`: sentences for people. `output`: what a program has printed for them. */
  | { readonly kind: 'done'; readonly notes?: readonly string[]; readonly output?: string }
  /** The step is attempted again, until its limit. */
  | { readonly kind: 'waiting'; readonly missing: string }
  | { readonly kind: 'failed'; readonly said: ShellResult };

/** Returns the outcome of a wait: `waiting` with the reason `missing`, or `done` if that is undefined. */
export function waitOutcome(missing: string | undefined): Outcome {
  return missing === undefined ? { kind: 'done' } : { kind: 'waiting', missing };
}

/**
 * Converts a command's result to a step's outcome, `done` or `failed`. `isShown`: its output is printed for the user.
 */
export function outcomeOf(said: ShellResult, isShown = false): Outcome {
  return said.succeeded
    ? { kind: 'done', output: isShown ? said.out : '' }
    : { kind: 'failed', said };
}

/**
 * Combines the results of parallel commands: `done` if all have succeeded, otherwise `failed` with the errors of all.
 */
export function outcomeOfAll(all: readonly ShellResult[]): Outcome {
  const failed = all.filter(({ succeeded }) => !succeeded);
  if (failed[0] === undefined) return { kind: 'done' };
  const errors = failed.map((said) => said.errors).join('\n');
  const hints = [...new Set(failed.flatMap((said) => said.hints ?? []))];
  return { kind: 'failed', said: { ...failed[0], errors, hints } };
}

export interface Clock {
  /** Monotonic. */
  now(): Duration;
  sleep(time: Duration): Promise<void>;
}

export const REAL_CLOCK: Clock = { now: () => performance.now(), sleep: (time) => sleep(time) };

/**
 * Runs the steps of a plan on an executor: ssh, or hosts in memory. It is the same code for both, so the tests evaluate
 * waits as the product does.
 */
export interface Interpreter<Work> {
  readonly clock: Clock;
  /** The shell command that --dry-run shows. Undefined: the step has none. */
  commandOf(work: Work): string | undefined;
  /**
   * Attempts a step once. `waited`: the time since the first attempt. Throws if what the step waits for will never
   * come.
   */
  attempt(work: Work, waited: Duration): Promise<Outcome>;
}

export interface StepOptions {
  readonly dryRun?: boolean;
  readonly timeout?: Duration;
}

/**
 * Prints and runs the steps in order, and repeats each wait until it is over. Throws at the first failure or timeout.
 * With --dry-run it only prints the steps and their shell commands.
 */
export async function takeSteps<Work extends Kinded>(
  session: CommandRun,
  interpreter: Interpreter<Work>,
  steps: readonly StepOf<NoInfer<Work>>[],
  options: StepOptions,
): Promise<undefined> {
  for (const step of steps) {
    const work = step.kind === 'remark' ? undefined : (step as Work);
    const line = work && interpreter.commandOf(work);
    const page = options.dryRun
      ? [`# ${step.title}`, ...(line === undefined ? [] : [line])]
      : [step.title];
    printAnswer(session, { step: step.title, command: line ?? null }, page, 0);
    if (options.dryRun || work === undefined) continue;
    interruptionOf(session.terminal).step = step;
    const hints = step.leaves === undefined ? [AGAIN] : [step.leaves, AGAIN];
    const limit = options.timeout ?? step.limit ?? WAIT_MAX;
    const outcome = await attemptUntil(session, interpreter, work, limit);
    if (outcome.kind === 'waiting') {
      throw refused(
        `timed out after ${formatDuration(limit)}: ${outcome.missing}`,
        'run `koi-admin why` to look for the cause',
        ...hints,
      );
    }
    if (outcome.kind === 'failed') {
      const { errors, out, hints: remedies = [] } = outcome.said;
      const said = (errors || out).split('\n').filter(Boolean).slice(-20);
      throw refused(
        [...said, `this step failed: ${step.title}`].join('\n'),
        ...remedies,
        ...(line === undefined ? [] : [`the command was: ${line}`]),
        ...hints,
      );
    }
    printNotes(session, outcome.notes ?? []);
    if (outcome.output) printOutput(session, outcome.output);
  }
}

/** Prints each note as an indented line, or as JSON. */
export function printNotes(session: CommandRun, notes: readonly string[]): void {
  for (const note of notes) printAnswer(session, { note }, [`  ${note}`], 0);
}

function printOutput(session: CommandRun, output: string): void {
  const lines = output.trimEnd().split('\n');
  const page = lines.map((text) => `  ${text}`);
  printAnswer(session, { output }, page, 0);
}

/**
 * Runs a command, and repeats it for up to 20 seconds while koi-admin reports that nobody leads or answers. Returns the
 * last result. `isRepeatable`: whether it may also be repeated if it has perhaps taken effect.
 */
export async function retryWhileLeaderless(
  clock: Clock,
  command: () => Promise<ShellResult>,
  isRepeatable = true,
): Promise<ShellResult> {
  const deadline = clock.now() + ELECTION_MAX;
  let said = await command();
  while (said.code === EXIT.UNREACHABLE && clock.now() < deadline) {
    if (!isRepeatable && said.effect === 'unknown') break;
    await clock.sleep(POLL_INTERVAL);
    said = await command();
  }
  return said;
}

/** Repeats a step while it is waiting, for at most `limit`, and shows what it waits for. Returns the last outcome. */
async function attemptUntil<Work>(
  session: CommandRun,
  interpreter: Interpreter<Work>,
  work: Work,
  limit: Duration,
): Promise<Outcome> {
  const { clock } = interpreter;
  const live = liveLine(session);
  const start = clock.now();
  try {
    let outcome = await interpreter.attempt(work, 0);
    while (outcome.kind === 'waiting' && clock.now() - start <= limit) {
      live.show(`  ${outcome.missing}`);
      await clock.sleep(POLL_INTERVAL);
      outcome = await interpreter.attempt(work, clock.now() - start);
      // Without a terminal the lines stay, and the last one must not claim that something is missing.
      if (outcome.kind === 'done') live.show('  done');
    }
    return outcome;
  } finally {
    live.clear();
  }
}

// Takes the steps of a plan one after the other, or only prints them. Each can be taken twice, so a command that was
// interrupted can be typed again.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { writeDuration } from '@koi/lib/config/config-duration';
import { printAnswer } from '@koi/lib/terminal/answer';
import { EXIT, refused } from '@koi/lib/terminal/command-failure';
import { liveLine } from '@koi/lib/terminal/live-line';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { interruptionOf } from './interruption.ts';
import type { Said } from './shell-host.ts';

const WAIT_MAX: Duration = 600_000;
const LOOK_EVERY: Duration = 300;

/** After electors have restarted, the one with the highest priority takes over again, and nobody leads for a moment. */
const ELECTION_MAX: Duration = 20_000;

const AGAIN = 'correct the cause, and type the same command again: it continues';

interface Kinded {
  readonly kind: string;
}

/** A step is data. `Work` is the union of the kinds that a family of plans has, besides remarks. */
export type StepOf<Work extends Kinded> = (Work | { readonly kind: 'remark' }) & {
  /** What it does, such as "starts koi on a". */
  readonly title: string;
  /** What people have to know about the cluster if this step fails. */
  readonly leaves?: string;
  /** How long it may wait, unless --timeout is given. */
  readonly limit?: Duration;
};

export function remark(title: string): StepOf<never> {
  return { kind: 'remark', title };
}

/** The result of one attempt at a step. */
export type Outcome =
  /** `notes`: sentences for people. `output`: what a program has printed for them. */
  | { readonly kind: 'done'; readonly notes?: readonly string[]; readonly output?: string }
  /** The step is attempted again, until its limit. */
  | { readonly kind: 'waiting'; readonly missing: string }
  | { readonly kind: 'failed'; readonly said: Said };

/** The outcome of a look. `missing`: what the step still waits for. */
export function lacking(missing: string | undefined): Outcome {
  return missing === undefined ? { kind: 'done' } : { kind: 'waiting', missing };
}

/** The outcome of a command. `isShown`: its output is for people. */
export function outcomeOf(said: Said, isShown = false): Outcome {
  return said.succeeded
    ? { kind: 'done', output: isShown ? said.out : '' }
    : { kind: 'failed', said };
}

/** The outcome of commands that have run at the same time, with the errors of all. */
export function outcomeOfAll(all: readonly Said[]): Outcome {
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
 * Gives the kinds of a family their meaning, in terms of an executor: ssh, or hosts in memory. It is the same code for
 * both, so the tests judge waits as the product does.
 */
export interface Interpreter<Work> {
  readonly clock: Clock;
  /** The shell command that --dry-run shows. Undefined: the step has none. */
  commandOf(work: Work): string | undefined;
  /** `waited`: the time since the first attempt. Throws if what the step waits for will never come. */
  attempt(work: Work, waited: Duration): Promise<Outcome>;
}

export interface StepOptions {
  readonly dryRun?: boolean;
  readonly timeout?: Duration;
}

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
        `after ${writeDuration(limit)}: ${outcome.missing}`,
        '`koi-admin why` may show the cause',
        ...hints,
      );
    }
    if (outcome.kind === 'failed') {
      const { errors, out, hints: remedies = [] } = outcome.said;
      const said = (errors || out).split('\n').filter(Boolean).slice(-20);
      throw refused(
        [...said, `this step has failed: ${step.title}`].join('\n'),
        ...remedies,
        ...(line === undefined ? [] : [`the command was: ${line}`]),
        ...hints,
      );
    }
    printNotes(session, outcome.notes ?? []);
    if (outcome.output) printOutput(session, outcome.output);
  }
}

export function printNotes(session: CommandRun, notes: readonly string[]): void {
  for (const note of notes) printAnswer(session, { note }, [`  ${note}`], 0);
}

function printOutput(session: CommandRun, output: string): void {
  const lines = output.trimEnd().split('\n');
  const page = lines.map((text) => `  ${text}`);
  printAnswer(session, { output }, page, 0);
}

/** Repeats a command while koi-admin says that nobody leads. It has changed nothing then. */
export async function patiently(clock: Clock, command: () => Promise<Said>): Promise<Said> {
  const deadline = clock.now() + ELECTION_MAX;
  let said = await command();
  while (said.code === EXIT.UNREACHABLE && clock.now() < deadline) {
    await clock.sleep(LOOK_EVERY);
    said = await command();
  }
  return said;
}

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
      await clock.sleep(LOOK_EVERY);
      outcome = await interpreter.attempt(work, clock.now() - start);
      // Without a terminal the lines stay, and the last one must not name a lack.
      if (outcome.kind === 'done') live.show('  done');
    }
    return outcome;
  } finally {
    live.clear();
  }
}

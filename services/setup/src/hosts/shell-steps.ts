// Takes the steps of a command one after the other, or only prints them. Each can be taken twice, so a command that was
// interrupted can be typed again.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { writeDuration } from '@koi/lib/config/config-duration';
import { printAnswer } from '@koi/lib/terminal/answer';
import { EXIT, refused } from '@koi/lib/terminal/command-failure';
import { liveLine } from '@koi/lib/terminal/live-line';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { runLine, type Said } from './shell-host.ts';

const WAIT_MAX: Duration = 600_000;
const LOOK_EVERY: Duration = 300;

/** After electors have restarted, the one with the highest priority takes over again, and nobody leads for a moment. */
const ELECTION_MAX: Duration = 20_000;

const AGAIN = 'correct the cause, and type the same command again: it continues';

/** `leaves`: what people have to know about the cluster if this step fails. */
export type Step = Work & { readonly leaves?: string };

type Work =
  /** `title`: what it does, such as "starts koi on a". `shows`: its output is for people. */
  | { readonly title: string; readonly line: string; readonly shows?: boolean }
  /** `awaited` returns what is still missing, or undefined. It throws if that will never come. */
  | {
      readonly title: string;
      readonly awaited: () => Promise<string | undefined>;
      readonly limit?: Duration;
    }
  /** `work` depends on what earlier steps have found. It resolves with sentences for people. */
  | { readonly title: string; readonly work: () => Promise<readonly string[]> }
  /** Only a remark. */
  | { readonly title: string };

export interface StepOptions {
  readonly dryRun?: boolean;
  readonly timeout?: Duration;
}

export async function takeShellSteps(
  session: CommandRun,
  steps: readonly Step[],
  options: StepOptions,
): Promise<undefined> {
  for (const step of steps) {
    const line = 'line' in step ? step.line : undefined;
    const page = options.dryRun
      ? [`# ${step.title}`, ...(line === undefined ? [] : [line])]
      : [step.title];
    printAnswer(session, { step: step.title, command: line ?? null }, page, 0);
    if (options.dryRun) continue;
    const hints = step.leaves === undefined ? [AGAIN] : [step.leaves, AGAIN];
    if ('awaited' in step)
      await wait(session, step.awaited, options.timeout ?? step.limit ?? WAIT_MAX, hints);
    if ('work' in step) printNotes(session, await step.work());
    if (line === undefined) continue;
    const { succeeded, out, errors } = await runPatiently(line);
    const said = (errors || out).split('\n').filter(Boolean).slice(-20);
    if (!succeeded)
      throw refused(
        [...said, `this step has failed: ${step.title}`].join('\n'),
        `the command was: ${line}`,
        ...hints,
      );
    if ('shows' in step && out !== '')
      printAnswer(
        session,
        { output: out },
        out
          .trimEnd()
          .split('\n')
          .map((text) => `  ${text}`),
        0,
      );
  }
}

export function printNotes(session: CommandRun, notes: readonly string[]): void {
  for (const note of notes) printAnswer(session, { note }, [`  ${note}`], 0);
}

/** Repeats a line while koi-admin says that nobody leads. It has changed nothing then. */
export async function runPatiently(line: string): Promise<Said> {
  const deadline = performance.now() + ELECTION_MAX;
  let said = await runLine(line);
  while (said.code === EXIT.UNREACHABLE && performance.now() < deadline) {
    await sleep(LOOK_EVERY);
    said = await runLine(line);
  }
  return said;
}

async function wait(
  session: CommandRun,
  awaited: () => Promise<string | undefined>,
  limit: Duration,
  hints: readonly string[],
): Promise<void> {
  const live = liveLine(session);
  const deadline = performance.now() + limit;
  let hasWaited = false;
  try {
    for (let missing = await awaited(); missing !== undefined; missing = await awaited()) {
      if (performance.now() > deadline) {
        throw refused(
          `after ${writeDuration(limit)}: ${missing}`,
          '`koi-admin why` may show the cause',
          ...hints,
        );
      }
      live.show(`  ${missing}`);
      hasWaited = true;
      await sleep(LOOK_EVERY);
    }
    // Without a terminal the lines stay, and the last one must not name a lack.
    if (hasWaited) live.show('  done');
  } finally {
    live.clear();
  }
}

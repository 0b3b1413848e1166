// `koi-setup diff`: prints the plan of `apply`, for people or as JSON.
import { printAnswer } from '@koi/lib/terminal/answer';
import { EXIT, EXIT_DIFFERS, type ExitCode } from '@koi/lib/terminal/command-failure';
import { type Page, span } from '@koi/lib/terminal/page';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { pageOfDiffs } from '../hosts/file-diff.ts';
import type { Executor } from '../hosts/host-work.ts';
import { SSH } from '../hosts/ssh-executor.ts';
import { inspect, type PlanOptions, readGoal } from './inspection.ts';
import { EFFECTS, type Plan, worstOf } from './plan.ts';

function hasDrift({ changes, kept, obstacles }: Plan): boolean {
  return changes.length + kept.length + obstacles.length > 0;
}

/** Returns the plan as programs get it. */
export function answerOf(plan: Plan) {
  const { changes, kept, losses, obstacles } = plan;
  return {
    drift: hasDrift(plan),
    effect: worstOf(changes.map(({ effect }) => effect)),
    changes: changes.map(({ kind, title, hosts, effect, files }) => ({
      kind,
      title,
      hosts,
      effect,
      files,
    })),
    kept,
    losses,
    obstacles,
  };
}

export function pageOf(plan: Plan): Page {
  const { changes, kept, losses } = plan;
  const count = changes.length === 1 ? '1 change' : `${changes.length} changes`;
  return [
    ...changes.flatMap(({ title, effect, files }, index) => [
      span(`${index + 1}. ${title}`, 'heading'),
      `   effect on clients: ${EFFECTS[effect]}`,
      ...pageOfDiffs(files),
      '',
    ]),
    ...kept.map((text) => span(`kept: ${text}`, 'warning')),
    changes.length > 0 &&
      `${count}. The most that clients notice: ${EFFECTS[answerOf(plan).effect]}`,
    ...losses.map((text) => span(`loss of data: ${text}`, 'bad')),
    !hasDrift(plan) && 'no differences',
  ];
}

/** Prints how the cluster differs from a directory. Returns the exit code, which says whether it does. */
export async function showDiff(
  executor: Executor,
  session: CommandRun,
  directory: string | undefined,
  options: PlanOptions,
): Promise<ExitCode> {
  const { plan } = await inspect(executor, session, await readGoal(directory, options), options);
  const refusals = plan.obstacles.flatMap(({ cause, remedy }) => [
    span(`apply would refuse: ${cause}`, 'bad'),
    `   ${remedy}`,
  ]);
  printAnswer(session, answerOf(plan), [...pageOf(plan), ...refusals]);
  return hasDrift(plan) ? EXIT_DIFFERS : EXIT.DONE;
}

/** Runs `koi-setup diff` over ssh. */
export const run: Run<PlanOptions> = (session, [directory], options) =>
  showDiff(SSH, session, directory, options);

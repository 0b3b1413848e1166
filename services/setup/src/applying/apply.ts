// `koi-setup apply`: shows the plan, asks, and carries out one change after the other.
import { deepEqual } from '@koi/lib/base/deep-equal';
import { printAnswer } from '@koi/lib/terminal/answer';
import { refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import { span } from '@koi/lib/terminal/page';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { identityOf } from '../hosts/cluster-entrance.ts';
import { survey } from '../hosts/cluster-survey.ts';
import type { Executor } from '../hosts/host-work.ts';
import { rememberHosts } from '../hosts/known-clusters.ts';
import type { ReachedHost } from '../hosts/new-host.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { carryOut } from './change-runner.ts';
import { reachHosts } from './cluster-state.ts';
import { type Goal, type Inspection, inspect, type PlanOptions, readGoal } from './inspection.ts';
import { answerOf, pageOf } from './show-diff.ts';

interface ApplyOptions extends PlanOptions {
  readonly yes?: boolean;
}

/** Runs `work` while no other `apply` can. The hosts are locked in one order, so that one of two commands wins. */
async function withLocks(
  executor: Executor,
  hosts: readonly ReachedHost[],
  work: () => Promise<void>,
) {
  using locks = new DisposableStack();
  for (const host of hosts.toSorted((one, other) => (one.name < other.name ? -1 : 1))) {
    const lock = await executor.lock(host);
    if (lock === undefined)
      throw refused(
        `another \`koi-setup apply\` is working on ${host.name}`,
        'wait until it has finished. If its machine has gone offline, the lock ends within a minute',
      );
    locks.use(lock);
  }
  await work();
}

/** The commands that `apply` runs find the hosts among those that this user remembers. */
async function remember(session: CommandRun, hosts: readonly ReachedHost[]): Promise<void> {
  const members = hosts.filter(({ facts }) => facts.config !== undefined && facts.trusted !== '');
  const facts = members[0]?.facts;
  if (facts?.config === undefined) return;
  await rememberHosts(session, identityOf({ facts, config: facts.config }), (known) => [
    ...known,
    ...members,
  ]);
}

/** Shows the plan, and returns it once the user has agreed. Throws if it has obstacles. */
async function agreedPlan(
  executor: Executor,
  session: CommandRun,
  goal: Goal,
  options: ApplyOptions,
): Promise<Inspection> {
  const found = await inspect(executor, session, goal, options);
  const { plan } = found;
  printAnswer(session, answerOf(plan), pageOf(plan), 0);
  if (plan.obstacles.length > 0)
    throw refused(
      [...plan.obstacles.map(({ cause }) => cause), 'so nothing was changed'].join('\n'),
      ...new Set(plan.obstacles.map(({ remedy }) => remedy)),
    );
  if (options.yes || plan.changes.length === 0) return found;
  await confirmByTyping(session, { word: 'apply', needs: 'apply', risks: [] });
  // The question may have waited for hours.
  const again = await inspect(executor, session, goal, options);
  if (deepEqual(answerOf(again.plan), answerOf(plan))) return again;
  throw refused(
    'the cluster has changed since koi showed the plan, so nothing was changed',
    'run the command again',
  );
}

/** Makes the cluster match a directory, or without one upgrades koi. Repeating it is safe. */
export async function apply(
  executor: Executor,
  session: CommandRun,
  directory: string | undefined,
  options: ApplyOptions,
): Promise<undefined> {
  const goal = await readGoal(directory, options);
  // Only the first survey says through which host it reaches the cluster.
  const quiet = {
    ...session,
    terminal: { ...session.terminal, err: goal.description ? session.terminal.err : () => {} },
  };
  const hosts = goal.description
    ? await reachHosts(executor, session, goal.description, options)
    : (await survey(session, executor, options)).members;
  await withLocks(executor, hosts, async () => {
    const found = await agreedPlan(executor, quiet, goal, options);
    const { changes } = found.plan;
    if (changes.length === 0) return;
    if (goal.description) await remember(session, found.hosts);
    for (const [index, change] of changes.entries()) {
      const heading = span(`${index + 1} of ${changes.length}: ${change.title}`, 'heading');
      printAnswer(session, { change: index, title: change.title }, ['', heading], 0);
      await carryOut(change, { ...found, executor, session, goal, options });
    }
    const { plan, cluster } = await inspect(executor, quiet, goal, options);
    if (plan.changes.length > 0)
      throw refused(
        [
          'the plan was carried out, but these changes are still needed',
          ...plan.changes.map(({ title }) => title),
        ].join('\n'),
        'run `koi-setup diff` to see why, and then run the same command again',
      );
    const { reasons = [], outages = [] } = cluster?.verdict ?? {};
    const faults = [...outages, ...reasons];
    const verdict =
      faults.length === 0 ? [] : ['koi is not READY:', ...faults.map((text) => `  ${text}`)];
    printAnswer(
      session,
      { applied: changes.length, faults },
      ['', 'all changes have been applied', ...verdict],
      0,
    );
  });
}

/** Runs `koi-setup apply` over ssh. */
export const run: Run<ApplyOptions> = (session, [directory], options) =>
  apply(sshWith(options), session, directory, options);

// Carries out one change of a plan, by the command that exists for it. That command surveys the hosts again, and has
// its own checks.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { fileOfReceiver } from '@koi/lib/config/config';
import { parseConfig } from '@koi/lib/config/config-file';
import type { PresetName } from '@koi/lib/config/timing-rules';
import { refused } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { addServiceOn } from '../adding/add-service.ts';
import { prepare as prepareAddition } from '../commands/add-host.ts';
import { copyTree } from '../commands/copy-services.ts';
import { init } from '../commands/init.ts';
import { removeHost } from '../commands/remove-host.ts';
import { prepare as prepareTimes } from '../commands/set-times.ts';
import { prepare as prepareWatchdog } from '../commands/set-watchdog.ts';
import { groupsIn } from '../hosts/cluster-survey.ts';
import { runs } from '../hosts/host-facts.ts';
import { commandOn, interpreterOn } from '../hosts/host-interpreter.ts';
import type { Executor, Step } from '../hosts/host-work.ts';
import { installation } from '../hosts/installation.ts';
import type { ReachedHost } from '../hosts/new-host.ts';
import { takeSteps } from '../hosts/setup-steps.ts';
import { withoutServices } from '../hosts/tree-changes.ts';
import { awaitVerdict } from '../hosts/verdict-wait.ts';
import { changedKeys, settingsOfText, withSettings } from '../own-host/host-settings.ts';
import { wordsOf } from '../own-host/wanted-times.ts';
import type { WantedHost } from './cluster-file.ts';
import type { Description } from './description.ts';
import { lacksPackage } from './host-plan.ts';
import type { Goal, Inspection, PlanOptions } from './inspection.ts';
import { requireUnitsOnMasters } from './live-units.ts';
import type { Change } from './plan.ts';
import { awaitingRestart } from './restart-plan.ts';
import { restartsFor, settingsFor } from './settings-plan.ts';

/** A database reports only with its next status that it needs a restart. */
const REPORTED_IN: Duration = 15_000;

/** The hosts and the view are those from before the first change. */
interface Context extends Inspection {
  readonly executor: Executor;
  readonly session: CommandRun;
  readonly goal: Goal;
  readonly options: PlanOptions;
}

function named<One extends { readonly name: string }>(
  all: readonly One[],
  name: string | undefined,
): One {
  const found = all.find((one) => one.name === name);
  if (found === undefined) throw new Error(`the plan names the unknown host ${name}`);
  return found;
}

/** Returns a voting host other than `subject`, through which the commands work. The leader has the current list. */
function viaOf({ hosts, cluster, plan }: Context, subject = ''): ReachedHost {
  const founders = plan.changes.find(({ kind }) => kind === 'init')?.hosts;
  const voters = hosts.filter(
    ({ name, facts }) =>
      name !== subject && (founders ? founders.includes(name) : runs(facts, 'elector')),
  );
  const via = voters.find(({ name }) => name === cluster?.leader) ?? voters[0];
  if (via !== undefined) return via;
  throw refused(`koi needs another voting host than ${subject} for this change`, 'add one first');
}

/** Returns the options with which a command reaches this cluster. */
function reachOf(context: Context, subject = '') {
  const { name, user, destination } = viaOf(context, subject);
  const { timeout, user: login } = context.options;
  return {
    ...(destination !== '' && { via: `${user}@${name}=${destination}` }),
    ...(timeout !== undefined && { timeout }),
    ...(login !== undefined && { user: login }),
  };
}

/** Returns a host as a word of a command line. */
function wordOf({ hosts }: Context, { name, address }: WantedHost): string {
  const { user } = named(hosts, name);
  return `${user && `${user}@`}${name}${address === undefined ? '' : `=${address}`}`;
}

function take({ session, executor, options }: Context, steps: readonly Step[]) {
  return takeSteps(session, interpreterOn(executor), steps, options);
}

/** Returns the leader's present view. After the restart of an elector, that may take a moment. */
async function presentView(context: Context): Promise<Cluster> {
  const host = viaOf(context);
  const view = await context.executor.cluster(host);
  if (view?.leader) return view;
  await take(context, [{ kind: 'await-votes', host, voters: [], title: 'waits for a leader' }]);
  return await presentView(context);
}

/** Does some work on `name`, and throws if the verdict is worse afterwards. */
async function guarded(
  context: Context,
  name: string,
  work: (before: Cluster) => Promise<unknown>,
  acceptsNewChecks = false,
) {
  const before = await presentView(context);
  await work(before);
  await take(context, [awaitVerdict(viaOf(context), before, name, { acceptsNewChecks })]);
}

async function settingsSteps(
  context: Context,
  description: Description,
  name: string,
): Promise<readonly Step[]> {
  const [host, role] = [named(context.hosts, name), named(description.hosts, name)];
  const facts = await context.executor.facts(host);
  if (typeof facts === 'string') throw refused(facts);
  const present = settingsOfText(facts.configText);
  const wanted = settingsFor(description, role, present);
  const keys = changedKeys(present, wanted);
  if (keys.length === 0) return [];
  const { notify } = parseConfig(withSettings(facts.configText, wanted), CONFIG_FILE, name);
  const files = [notify?.people, ...(notify?.decisions ?? [])]
    .flatMap((receiver) => (receiver && fileOfReceiver(receiver)) ?? [])
    .filter((file) => role.votes && keys.includes('notify') && file.startsWith('/etc/koi/'));
  const others = context.hosts.filter((one) => one !== host && runs(one.facts, 'elector'));
  const restarts = restartsFor(keys, role);
  const verb = restarts.length === 0 ? 'reloads' : 'restarts';
  return [
    ...files.flatMap((file) =>
      others.map((from): Step => {
        const title = `copies ${file} from ${from.name} to ${name} if it is missing there`;
        return { kind: 'copy-program', host, from, file, title };
      }),
    ),
    {
      kind: 'write-settings',
      host,
      input: JSON.stringify(wanted),
      restarts,
      title: `writes koi.yaml on ${name}, and ${verb} koi while the services keep running`,
    },
  ];
}

/** Restarts those hosts of a group that report a setting which is not in force. */
async function restart(
  context: Context,
  description: Description,
  change: Change & { kind: 'restart' },
) {
  const { group, hosts } = change;
  const { clock } = context.executor;
  const find = async () => awaitingRestart(description, await presentView(context), group);
  const deadline = clock.now() + REPORTED_IN;
  let names = await find();
  while (!hosts.every((name) => names.includes(name)) && clock.now() < deadline) {
    await clock.sleep(1_000);
    names = await find();
  }
  if (names.length === 0) return;
  const title = `restarts the services on ${names.join(', ')}, one host at a time`;
  const leaves =
    'the restart goes on without this command. To end it, run `koi-admin restart --cancel`';
  await take(context, [{ kind: 'restart-all', host: viaOf(context), group, names, title, leaves }]);
}

async function found(context: Context, { name, hosts, times }: Description): Promise<void> {
  const { executor, session, options } = context;
  const words = (isWitness: boolean) =>
    hosts
      .filter((one) => one.votes && one.isWitness === isWitness)
      .map((one) => wordOf(context, one));
  const hasReceiver = hosts.some(({ settings }) => 'notify' in settings);
  // Without a receiver in the description, `init` asks for one.
  const terminal = { ...session.terminal, ...(hasReceiver && { ask: undefined }) };
  await init(executor, { ...session, terminal }, words(false), {
    ...options,
    cluster: name,
    witness: words(true),
    isFollowed: true,
    ...(times && { times: times.preset as PresetName }),
  });
}

async function runCommand(change: Change, context: Context): Promise<unknown> {
  const { executor, session, goal, options } = context;
  const { description } = goal;
  const [name = ''] = change.hosts;
  const all = change.hosts.join(', ');
  if (change.kind === 'upgrade')
    return await guarded(
      context,
      name,
      () => take(context, [installation(named(context.hosts, name), options.package)]),
      true,
    );
  if (description === undefined) throw new Error(`${change.kind} needs a description`);
  switch (change.kind) {
    case 'init':
      return await found(context, description);
    case 'add-host': {
      const [host, wanted] = [named(context.hosts, name), named(description.hosts, name)];
      const isUpgraded = context.plan.changes.some(
        (one) => one.kind === 'upgrade' && one.hosts.includes(name),
      );
      return await commandOn(executor, prepareAddition)(session, [wordOf(context, wanted)], {
        ...reachOf(context, name),
        ...(wanted.isWitness ? { voteOnly: true } : { vote: wanted.votes }),
        ...(change.without.length > 0 && { without: change.without.join(',') }),
        ...(options.package &&
          lacksPackage(host, goal) &&
          !isUpgraded && { package: options.package }),
        yes: true,
      });
    }
    case 'remove-host':
      return await removeHost(executor, session, name, reachOf(context));
    case 'set-times':
      // This may continue a change during which nobody leads, so there is no verdict to compare with.
      return await commandOn(executor, prepareTimes)(
        session,
        wordsOf(change.times),
        reachOf(context),
      );
    case 'settings':
      return await guarded(context, name, async () =>
        take(context, await settingsSteps(context, description, name)),
      );
    case 'watchdog': {
      const { device } = change;
      const wish = {
        off: device === false,
        yes: true,
        ...(typeof device === 'string' && { device }),
      };
      return await guarded(context, all, () =>
        commandOn(executor, prepareWatchdog)(session, [], { ...reachOf(context), ...wish }),
      );
    }
    case 'add-service': {
      const { agent, name: service, group, priority, text, written } = change.service;
      const described = { text, settings: written, mayCreate: goal.create.includes(service) };
      return await addServiceOn(executor)(session, [agent], {
        ...reachOf(context),
        name: service,
        group,
        priority,
        described,
      });
    }
    case 'copy-services': {
      const { changed, spared, removed } = change;
      const before = await presentView(context);
      const copied = description.services.filter((one) => changed.includes(one.name));
      await requireUnitsOnMasters(executor, copied, context.hosts, before);
      const tree = withoutServices(description.tree, spared);
      await copyTree(executor, session, description.origin, tree, {
        ...reachOf(context),
        yes: true,
        shortenDelay: goal.shortenDelay,
        scope: { changed, removed },
      });
      // The verdict is worse on purpose without a removed database, and until a restart has applied the new settings.
      const mayWorsen =
        groupsIn(before).some(({ replicated }) =>
          replicated.some(({ service }) => removed.includes(service)),
        ) || context.plan.changes.some(({ kind }) => kind === 'restart');
      return await take(context, [awaitVerdict(viaOf(context), before, all, { mayWorsen })]);
    }
    case 'restart':
      return await guarded(context, all, () => restart(context, description, change));
  }
}

/** Throws if the change fails, or leaves the verdict worse than it was. */
export async function carryOut(change: Change, context: Context): Promise<void> {
  await runCommand(change, context);
  if (change.kind !== 'add-host' && change.kind !== 'remove-host') return;
  // These commands may end with a restart of all runners, and the next one refuses while a runner is silent.
  const { changes } = context.plan;
  const later = changes
    .slice(changes.indexOf(change) + 1)
    .filter(({ kind }) => kind === 'add-host');
  const runners = (context.goal.description?.hosts ?? [])
    .filter(({ name, isWitness }) => !isWitness && !later.some(({ hosts }) => hosts.includes(name)))
    .map(({ name }) => name);
  const title = 'waits until all runners respond';
  await take(context, [{ kind: 'await-maintenance', host: viaOf(context), runners, title }]);
}

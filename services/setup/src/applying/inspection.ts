// Makes the plan for `diff` and `apply`: reads the files, asks the hosts, and puts the parts of the plan in order.
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { ALL_HOSTS, noteIn } from '../hosts/change-note.ts';
import {
  isHeard,
  requireLeaderView,
  requireReach,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { hostHeldForUpgrade, whyNoVote } from '../hosts/host-readiness.ts';
import type { Executor } from '../hosts/host-work.ts';
import { formatOf } from '../hosts/installation.ts';
import { type KnownCluster, knownClusters } from '../hosts/known-clusters.ts';
import type { ReachedHost } from '../hosts/new-host.ts';
import { type ClusterState, observe, reachHosts } from './cluster-state.ts';
import { type Description, readDescription } from './description.ts';
import { isUnfounded, planFounding, planHosts, planUpgrade } from './host-plan.ts';
import { joinPlans, obstructed, type Plan, type Wishes } from './plan.ts';
import { planServices } from './service-plan.ts';
import { planSettings, planTimes, planWatchdog } from './settings-plan.ts';

export interface PlanOptions extends SurveyOptions {
  readonly package?: string;
  readonly remove?: readonly string[];
  readonly create?: readonly string[];
  readonly shortenDelay?: readonly string[];
}

/** What the user wants. */
export interface Goal extends Wishes {
  /** Undefined: only an upgrade. */
  readonly description: Description | undefined;
}

export interface Inspection {
  readonly plan: Plan;
  readonly hosts: readonly ReachedHost[];
  readonly cluster: Cluster | undefined;
}

async function digestOf(file: string): Promise<string> {
  formatOf(file);
  const digest = createHash('sha256');
  await pipeline(createReadStream(file), digest).catch((error) => {
    throw refused(`cannot read the package: ${messageOf(error)}`);
  });
  return digest.digest('hex');
}

/** Reads the directory and the package, and checks them against the command line. */
export async function readGoal(directory: string | undefined, options: PlanOptions): Promise<Goal> {
  const { remove = [], create = [], shortenDelay = [] } = options;
  if (
    directory === undefined &&
    (options.package === undefined || remove.length + create.length > 0)
  )
    throw misused(
      'name the directory that describes the cluster',
      'to only upgrade koi, add --package FILE',
    );
  if (directory !== undefined && (options.via ?? options.cluster) !== undefined)
    throw misused(
      '--via and --cluster cannot be used with a directory, which names the cluster and its hosts',
    );
  const description = directory === undefined ? undefined : await readDescription(directory);
  const wanted = [...(description?.hosts ?? []), ...(description?.services ?? [])];
  const both = wanted.find(({ name }) => remove.includes(name));
  if (both !== undefined)
    throw misused(
      `--remove ${both.name}: the directory still has ${both.name}`,
      'delete it there first',
    );
  const packageDigest = options.package === undefined ? undefined : await digestOf(options.package);
  return { description, packageDigest, remove, create, shortenDelay };
}

/** Adds an obstacle if somebody is at work on the cluster. An interrupted change may have left maintenance on. */
function whenUndisturbed(plan: Plan, cluster: Cluster | undefined, isResumed: boolean): Plan {
  if (plan.changes.length === 0 || cluster === undefined) return plan;
  return joinPlans(
    plan,
    cluster.maintenance && !isResumed
      ? obstructed(
          'maintenance is on, so koi could not check the result of a change',
          'run `koi-admin maintenance off` first',
        )
      : {},
    hostHeldForUpgrade(cluster) === undefined
      ? {}
      : obstructed(
          'a major upgrade is still in progress',
          'first run `koi-setup upgrade-postgresql VERSION` with --finish or --go-back, and then `koi-setup export`',
        ),
  );
}

const allVote = (cluster: Cluster | undefined) =>
  cluster?.electors.every(({ name }) => whyNoVote(cluster, name) === undefined) === true;

/** Decides what turns the cluster into the description. Throws if nobody leads, unless the plan will change that. */
export function planCluster(
  description: Description,
  state: ClusterState,
  wishes: Wishes,
  known: readonly KnownCluster[],
): Plan {
  const { hosts, cluster } = state;
  const note = hosts.map(({ facts }) => noteIn(facts)).find(Boolean);
  const isNew = isUnfounded(state);
  if (!cluster?.leader && !isNew && note === undefined)
    throw refused(
      'nobody leads',
      'run `koi-setup status` to see why',
      'if a majority of the voting hosts is gone for good, run `koi-setup continue-without HOST...` first',
    );
  const resumesTimes = note?.hosts === ALL_HOSTS;
  const times = planTimes(description, state, resumesTimes);
  const hostChanges = planHosts(state, wishes, resumesTimes ? undefined : note?.hosts);
  const resumption = resumesTimes ? times.changes?.[0] : hostChanges.changes[0];
  const isResumed = note?.command.startsWith(`koi-setup ${resumption?.kind} `) === true;
  // The new version comes first if it can. With a voter missing, the restart of another would end the majority.
  const upgradesFirst = note === undefined && allVote(cluster);
  const voters = upgradesFirst
    ? (cluster?.electors.length ?? 0)
    : hosts.filter(({ wanted }) => wanted.votes).length;
  const upgrade = planUpgrade(
    isNew ? [] : hosts.filter(({ isMember }) => isMember),
    cluster,
    wishes,
    voters,
  );
  // A watchdog may need longer times than the old ones, and may forbid the shorter new ones.
  const watchdog = planWatchdog(description, state);
  const isWatchdogOff = description.watchdog === false;
  const plan = joinPlans(
    note === undefined || isResumed
      ? {}
      : obstructed(
          `an earlier command has not finished: ${note.command}`,
          'run that command again first',
        ),
    resumesTimes ? times : {},
    isNew ? planFounding(description, state, wishes, known) : {},
    ...(upgradesFirst ? [upgrade, hostChanges] : [hostChanges, upgrade]),
    isWatchdogOff ? watchdog : {},
    resumesTimes ? {} : times,
    planSettings(description, state),
    isWatchdogOff ? {} : watchdog,
    planServices(description, state, wishes),
  );
  return whenUndisturbed(plan, cluster, isResumed && !note.wasInMaintenance);
}

/** Plans an upgrade of the cluster that this machine belongs to or remembers. */
async function inspectForUpgrade(
  executor: Executor,
  session: CommandRun,
  goal: Goal,
  options: PlanOptions,
) {
  const seen = await survey(session, executor, options);
  const cluster = requireLeaderView(seen);
  requireReach(seen);
  const upgrade = planUpgrade(seen.members, cluster, goal, cluster.electors.length);
  const silent = [
    ...cluster.electors.map(({ name }) => whyNoVote(cluster, name)),
    ...cluster.runners.map(
      ({ name }) => !isHeard(cluster, name, 'runner') && `koi-runner on ${name} is not responding`,
    ),
  ].filter((cause) => typeof cause === 'string');
  const remedy = 'bring that host back, or remove it with `koi-setup remove-host`';
  const plan = joinPlans(upgrade, ...silent.map((cause) => obstructed(cause, remedy)));
  return { plan: whenUndisturbed(plan, cluster, false), hosts: seen.members, cluster };
}

/** Logs in to the hosts, and makes the plan. It changes no host. */
export async function inspect(
  executor: Executor,
  session: CommandRun,
  goal: Goal,
  options: PlanOptions,
): Promise<Inspection> {
  const { description } = goal;
  if (description === undefined) return await inspectForUpgrade(executor, session, goal, options);
  const state = await observe(
    executor,
    description,
    await reachHosts(executor, session, description, options),
  );
  return { ...state, plan: planCluster(description, state, goal, knownClusters(session)) };
}

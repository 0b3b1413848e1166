// Asks an elector which hosts the cluster has. koi.yaml lacks those without a vote.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { ClusterHosts } from '@koi/lib/settings/host-settings';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { groupsOf } from '../render/cluster-page.ts';
import { askCluster } from './ask-elector.ts';

/**
 * Asks the electors for the cluster's state, and returns it even if nobody leads. If none provides it, returns the
 * `Failure` instead of throwing it.
 */
export async function clusterOrFailure(session: CommandRun): Promise<Cluster | Failure> {
  try {
    const { cluster, elector } = await askCluster(session);
    return cluster ?? refused(`the answer from ${elector} does not include the cluster's state`);
  } catch (error) {
    if (error instanceof Failure) return error;
    throw error;
  }
}

/** Returns the names of the electors, and of the runners of all groups. A name may occur more than once. */
export function hostNamesOf(cluster: Cluster): readonly string[] {
  const runners = groupsOf(cluster).flatMap(({ view }) => view.runners);
  return [...cluster.electors, ...runners].map(({ name }) => name);
}

/**
 * Returns the names of all hosts of the cluster, and whether the service has run: it is promoted, or has replicated
 * data on record. Undefined if no runner has reported to this elector, so that it knows no more than koi.yaml.
 */
export function hostsFor(service: string, cluster: Cluster): ClusterHosts | undefined {
  const views = groupsOf(cluster).map(({ view }) => view);
  const runners = views.flatMap((view) => view.runners);
  if (runners.length === 0) return undefined;
  const isReplicated = views.some(({ replicated }) =>
    replicated.some((one) => one.service === service),
  );
  const isPromoted = runners.some(({ services }) =>
    services.some(({ name, state }) => name === service && state === ServiceState.PROMOTED),
  );
  return { names: hostNamesOf(cluster), hasRun: isReplicated || isPromoted };
}

// The group of services that has the database, as the leader sees it.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CommitPolicy, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { refused } from '@koi/lib/terminal/command-failure';
import { groupsIn } from '../hosts/cluster-survey.ts';

/**
 * Returns the state of the group that has this database service, with its hosts in sync, and whether the master has
 * promoted the service (`isServed`). Throws if no group has it.
 */
export function groupWith(service: string, cluster: Cluster) {
  const group = groupsIn(cluster).find(
    ({ runners, replicated }) =>
      replicated.some((one) => one.service === service) ||
      runners.some(({ services }) => services.some(({ name }) => name === service)),
  );
  if (group === undefined) throw refused(`no host has reported the service ${service}`);
  const { runners, master, replicated } = group;
  const own = runners.find(({ name }) => name === master)?.services;
  const primary = own?.find(({ name }) => name === service);
  return {
    ...group,
    /** Whether the database is in no group, although the cluster has groups. */
    ungrouped: group.group === '' && cluster.groups.length > 0,
    inSync: replicated.find((one) => one.service === service)?.inSync ?? [],
    isServed: primary?.state === ServiceState.PROMOTED,
    /** Whether the primary runs with other settings than its service has now. */
    needsRestart: Boolean(primary?.pendingRestart),
  };
}

export type DatabaseGroup = ReturnType<typeof groupWith>;

/** Whether the master runs this service with `synchronous: strict`, so that every commit needs a standby. */
export function isStrict({ runners, master }: DatabaseGroup, service: string): boolean {
  const own = runners.find(({ name }) => name === master)?.services;
  return own?.find(({ name }) => name === service)?.replication?.commits === CommitPolicy.STRICT;
}

/**
 * Returns a sentence that names the first of these hosts that has not stopped yet, or undefined if the services of all
 * are down.
 */
export function whyNotStopped(
  { runners, master }: DatabaseGroup,
  names: readonly string[],
): string | undefined {
  const isDown = (name: string) => {
    const state = runners.find((one) => one.name === name)?.state;
    return name !== master && (state === RunnerState.STOPPED || state === RunnerState.FAILED);
  };
  const running = names.find((name) => !isDown(name));
  return running && `${running} has not stopped yet`;
}

// The group of services that has the database, as the leader sees it, and the steps that give it a master.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { refused } from '@koi/lib/terminal/command-failure';
import { groupsIn } from '../hosts/cluster-survey.ts';
import { whyNotReady } from '../hosts/host-readiness.ts';
import type { Step } from '../hosts/shell-steps.ts';
import type { UpgradeHosts } from './upgrade-hosts.ts';

export function groupWith(service: string, cluster: Cluster) {
  const group = groupsIn(cluster).find(
    ({ runners, replicated }) =>
      replicated.some((one) => one.service === service) ||
      runners.some(({ services }) => services.some(({ name }) => name === service)),
  );
  if (group === undefined) throw refused(`no host has reported the service ${service}`);
  const { runners, master, replicated } = group;
  const own = runners.find(({ name }) => name === master)?.services;
  return {
    ...group,
    inSync: replicated.find((one) => one.service === service)?.inSync ?? [],
    isServed: own?.find(({ name }) => name === service)?.state === ServiceState.PROMOTED,
  };
}

export type DatabaseGroup = ReturnType<typeof groupWith>;

export async function askGroup(hosts: UpgradeHosts, service: string): Promise<DatabaseGroup> {
  const cluster = await hosts.cluster();
  if (cluster === undefined)
    throw refused('nobody leads', 'start electors until a majority is connected');
  return groupWith(service, cluster);
}

interface Choice {
  /** The hosts that may be promoted, the best first. None: koi chooses. */
  readonly candidates: readonly string[];
  readonly acceptsLoss?: boolean;
}

/**
 * Ends the manual mode in which the command has put the group. The order does that in the same commit as it accepts a
 * loss. So a command that is typed again never accepts a second one.
 */
export function serveAgain(
  hosts: UpgradeHosts,
  service: string,
  title: string,
  { candidates, acceptsLoss }: Choice,
): Step {
  let hasRecovered = false;
  const awaited = async () => {
    const cluster = await hosts.cluster();
    if (cluster === undefined) return 'nobody leads';
    if (cluster.maintenance) return 'maintenance is on: `koi-admin maintenance off` ends it';
    const { manual, isServed, runners, option, waiting } = groupWith(service, cluster);
    if (isServed && !manual) return undefined;
    // A service fails if its settings have changed much later than its data.
    if (!hasRecovered && runners.some(({ state }) => state === RunnerState.FAILED)) {
      hasRecovered = true;
      await hosts.admin('recover', ...option);
    }
    if (!manual) return waiting || 'nobody is primary yet';
    const [target] = candidates.filter((name) => {
      const state = runners.find((one) => one.name === name)?.state ?? RunnerState.DISCONNECTED;
      return state !== RunnerState.DISCONNECTED;
    });
    if (target === undefined && candidates.length > 0) return `${candidates[0]} is not heard`;
    const loss = acceptsLoss ? ['--accept-loss', '--yes'] : [];
    const order = target === undefined ? ['elect'] : ['promote', target, '--force', ...loss];
    const { errors } = await hosts.admin(...order, ...option);
    return errors.split('\n')[0]?.replace('koi-admin: error: ', '') || 'nobody is primary yet';
  };
  return { title, awaited };
}

export function untilReady(hosts: UpgradeHosts, names: readonly string[]): Step {
  const awaited = async () => {
    const cluster = await hosts.cluster();
    return cluster ? names.map((name) => whyNotReady(cluster, name)).find(Boolean) : 'nobody leads';
  };
  return {
    title: `waits until ${names.join(', ')} ${names.length === 1 ? 'is' : 'are'} ready`,
    awaited,
  };
}

// The one meaning of "settled": the master is promoted, exactly the wanted hosts stay in sync, none of them is being
// repaired, and they have replayed all that was written before the wait.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { stayInSync } from '../../daemons/cluster/in-sync.ts';
import type { Servers } from './database.ts';

/** Whether a host is the master with all its services promoted, or stands by with all of them started. */
export function hasItsRole({ master, runners }: Cluster, host: string): boolean {
  const runner = runners.find(({ name }) => name === host);
  const [role, wanted] =
    host === master
      ? [RunnerState.MASTER, ServiceState.PROMOTED]
      : [RunnerState.STANDBY, ServiceState.STARTED];
  return runner?.state === role && runner.services.every(({ state }) => state === wanted);
}

function isAtRest({ electors, runners }: Cluster, host: string): boolean {
  const runner = runners.find(({ name }) => name === host);
  return (
    electors.some(({ name, heard }) => name === host && heard) &&
    runner?.rejected === '' &&
    runner.services.every(({ progress }) => progress === undefined)
  );
}

/** Returns the condition for one wait. It throws if a server does not answer. */
export function settling(servers: Servers, hosts: readonly string[]): (view: Cluster) => boolean {
  const areInSync = stayInSync(hosts);
  let goal: { readonly epoch: bigint; readonly position: string } | undefined;
  return (view) => {
    const { master, epoch, target } = view;
    if (!areInSync(view) || target !== '') return false;
    if (!hosts.every((host) => hasItsRole(view, host) && isAtRest(view, host))) return false;
    if (goal?.epoch !== epoch) goal = { epoch, position: servers.position(master) };
    const standbys = hosts.filter((host) => host !== master);
    return servers.haveReplayed(master, standbys, goal.position);
  };
}

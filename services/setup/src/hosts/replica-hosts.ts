// Recognises read replicas in the leader's view. They are never in sync and never ready to take over.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Runner } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ReadReplicaState } from '@koi/gen/koi/cluster/v1/service_pb';
import { majorityOf } from '@koi/lib/config/timing-rules';
import { groupsIn } from './cluster-survey.ts';

/** The state of each service that makes a host a read replica. Empty: the host is none. */
export function replicaStates({ services }: Runner): readonly ReadReplicaState[] {
  return services.flatMap(({ replication }) => replication?.readReplica || []);
}

/** Whether a host only follows, by its last report: no group has it as master or in sync, or could choose it. */
function onlyFollows(cluster: Cluster, host: string): boolean {
  const parts = groupsIn(cluster).flatMap(({ runners, master, replicated }) => {
    const runner = runners.find(({ name }) => name === host);
    if (runner === undefined || runner.services.length === 0) return [];
    const isNeeded = master === host || replicated.some(({ inSync }) => inSync.includes(host));
    return !isNeeded && replicaStates(runner).length > 0;
  });
  return parts.length > 0 && parts.every(Boolean);
}

/** Whether the host is a read replica whose replay is paused. A restart of its server would resume the replay. */
export function isPaused(cluster: Cluster, host: string): boolean {
  return groupsIn(cluster).some(({ runners }) =>
    runners.some(
      (one) => one.name === host && replicaStates(one).includes(ReadReplicaState.PAUSED),
    ),
  );
}

/**
 * Whether the host is only a read replica, without which the others can reboot. If it votes, the other electors must be
 * a majority even while one of them is away.
 */
export function isDispensable(cluster: Cluster, host: string): boolean {
  const { electors } = cluster;
  if (!onlyFollows(cluster, host)) return false;
  if (!electors.some(({ name }) => name === host)) return true;
  const voters = electors.filter(({ name }) => !onlyFollows(cluster, name));
  return voters.length - 1 >= majorityOf(electors.length);
}

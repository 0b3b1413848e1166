// Judges by the leader's view whether a step of a hand-back may be taken now.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { isHeard } from '../hosts/cluster-survey.ts';
import { type Departure, groupOf, reportedOn } from './departure-choice.ts';

/**
 * Returns why the plan of a hand-back no longer holds. Undefined if it does: its primary still has every confirmed
 * commit, and maintenance prevents elections.
 */
export function whyOutdated(
  { handover, isDecided }: Departure,
  cluster: Cluster,
): string | undefined {
  if (!cluster.maintenance) return 'someone has turned maintenance off';
  const { epoch } = groupOf(handover.service, cluster) ?? cluster;
  return isDecided || Number(epoch) === handover.epoch
    ? undefined
    : 'a master has been elected since the checks';
}

/**
 * Returns why `host` has to wait before it withdraws the service, or undefined if it need not. Only the primary waits,
 * for all other runners: until a runner has read its directory, it could still promote the service.
 */
export function whyNotLast(
  host: string,
  { handover }: Departure,
  cluster: Cluster,
): string | undefined {
  const { service, primary } = handover;
  if (host !== primary) return undefined;
  const rival = cluster.runners.find(
    ({ name }) => name !== primary && reportedOn(name, service, cluster)?.removed === false,
  );
  return rival && `${rival.name} still has ${service}`;
}

/**
 * Returns why the service is not known to be stopped on `host`, or undefined once it is. koi-runner reports a removed
 * service until it is down.
 */
export function whyNotDown(
  host: string,
  { handover: { service } }: Departure,
  cluster: Cluster,
): string | undefined {
  if (!isHeard(cluster, host, 'runner')) return `koi-runner on ${host} is not responding`;
  if (reportedOn(host, service, cluster) === undefined) return undefined;
  return cluster.maintenance
    ? 'maintenance is on'
    : `koi has not stopped ${service} on ${host} yet`;
}

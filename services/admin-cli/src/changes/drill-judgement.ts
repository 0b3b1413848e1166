// Decides from a view of the cluster which hosts a drill tries, and how a switchover has ended.
import { type Cluster, VerdictImpact, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Runner, RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult } from '@koi/gen/koi/cluster/v1/service_pb';
import { outageOf } from '@koi/lib/protocol/service-outage';
import { isGoingBack, runnerOf, settledMaster } from './change-goal.ts';

/** Returns the hosts that are meant to take over. */
export function standbysOf({ runners, master }: Cluster): readonly Runner[] {
  const isReadReplica = ({ services }: Runner) =>
    services.some(({ replication }) => replication?.readReplica);
  return runners.filter(
    (one) => one.name !== master && one.mode !== RunnerMode.PASSIVE && !isReadReplica(one),
  );
}

/** Returns why clients are not served, or undefined if they are. */
export function outageIn({ verdict }: Cluster): string | undefined {
  const isDown =
    verdict?.state === VerdictState.DOWN || verdict?.impact === VerdictImpact.NOT_SERVING;
  return isDown ? verdict.reason : undefined;
}

/** Returns the first of a host's checks that has failed or has no result yet, as a sentence. */
export function openCheckOn(cluster: Cluster, host: string): string | undefined {
  const open = (runnerOf(cluster, host)?.services ?? []).flatMap(({ name: service, checks }) =>
    checks
      .filter(({ result }) => result === CheckResult.FAILED)
      .map(
        ({ name, text, untried }) =>
          `${service} ${untried ? 'is waiting for' : 'fails'} the check ${name}${text && `: ${text}`}`,
      ),
  );
  return open[0];
}

/**
 * Returns how a switchover to `host` has ended: '' if that host serves and all its checks pass, or else why it has
 * failed. Undefined while that is open.
 */
export function outcomeOf(cluster: Cluster, host: string): string | undefined {
  const runner = runnerOf(cluster, host);
  if (isGoingBack(cluster)) return undefined;
  if (cluster.master !== host) {
    if (cluster.target === host) return undefined;
    if (cluster.undone !== '') return cluster.undone;
    const failure = runner?.services.find((one) => one.failure !== '');
    if (failure !== undefined) return `${failure.name}: ${failure.failure}`;
    return (
      runner?.rejected ||
      cluster.givenUp ||
      'another command or a failure has prevented the switchover'
    );
  }
  if (runner?.state !== RunnerState.MASTER || settledMaster(cluster) === undefined)
    return undefined;
  const down = runner.services.find(outageOf);
  if (down !== undefined) return `${down.name}: ${outageOf(down)}`;
  return openCheckOn(cluster, host) === undefined ? '' : undefined;
}

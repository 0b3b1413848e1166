// Decides from the leader's view whether a host is ready, or has a failure.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import {
  CheckResult,
  CommitPolicy,
  ReadReplicaState,
  type Service,
} from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration } from '@koi/lib/base/time';
import {
  describeRestartHarm,
  describeStepDownLoss,
  isHeldForUpgrade,
} from '@koi/lib/protocol/service-health';
import { checks as wireChecks } from '@koi/lib/protocol/wire-health';
import { refused } from '@koi/lib/terminal/command-failure';
import { groupsIn } from './cluster-survey.ts';
import { replicaStates } from './replica-hosts.ts';

/** The time after a change for which a check may fail, and then pass without anybody's help. */
export const SETTLES_IN: Duration = 30_000;

/** Returns why the elector `name` cannot vote. Undefined if it can, or if the host is not in the elector list. */
export function whyNoVote({ electors }: Cluster, name: string): string | undefined {
  const elector = electors.find((one) => one.name === name);
  if (elector === undefined) return undefined;
  if (!elector.heard) return `koi-elector on ${name} is not responding`;
  return elector.problem === '' && elector.charter
    ? undefined
    : `${name}: ${elector.problem || "it has not received the cluster's state yet"}`;
}

/** The largest number of hosts that MariaDB and MySQL keep in sync. */
const IN_SYNC_HOSTS_MAX = 3;

/**
 * The lag in bytes below which a standby keeps up. A primary with room in its set proposes a standby long before it is
 * so near.
 */
const CAUGHT_UP_LAG = 1_000_000n;

/** Whether a standby keeps up, although the primary does not propose it for the hosts in sync. */
function followsOutside(primary: Service | undefined, name: string): boolean {
  const isNear =
    primary?.lags.some(({ host, bytes }) => host === name && bytes < CAUGHT_UP_LAG) === true;
  return isNear && primary?.replication?.replicas.includes(name) === false;
}

/**
 * Returns why a host is not fully working yet, or undefined if it is: it votes if it is an elector, and its services
 * are ready and in sync as far as its role requires.
 */
export function whyNotReady(cluster: Cluster, name: string): string | undefined {
  const reasons = groupsIn(cluster).map(({ runners, replicated, master }) => {
    const runner = runners.find((one) => one.name === name);
    if (runner === undefined || (runner.stopped && runner.state === RunnerState.STOPPED))
      return undefined;
    if (runner.state === RunnerState.DISCONNECTED) return `koi-runner on ${name} is not responding`;
    const work = runner.services.find(({ progress }) => progress !== undefined);
    if (work !== undefined) return `${work.name} on ${name} ${work.progress?.text}`;
    const states = replicaStates(runner);
    if (states.length > 0 && runner.state === RunnerState.LIVE) {
      const isUnready = states.includes(ReadReplicaState.UNREADY);
      return isUnready
        ? `the read replica ${name} is not replicating from the master yet`
        : undefined;
    }
    if (runner.state < RunnerState.STANDBY) return `${name} is not ready: ${runner.rejected}`;
    const promoted = runners.find((one) => one.name === master)?.services ?? [];
    const behind = replicated.find(({ service, inSync, number }) => {
      const primary = promoted.find((one) => one.name === service);
      // A primary whose commits do not wait, as that of Redis, relies on no set.
      const { commits, inForce } = primary?.replication ?? {};
      const isInForce = commits === CommitPolicy.OFF || inForce === number;
      // D10: a passive host does not join while another standby is in sync.
      const isSpared =
        (runner.mode === RunnerMode.PASSIVE && inSync.length > 1) ||
        (inSync.length >= IN_SYNC_HOSTS_MAX && followsOutside(primary, name));
      const isDone = isInForce && (inSync.includes(name) || isSpared);
      return runner.services.some((one) => one.name === service) && !isDone;
    });
    return behind && `${behind.service} on ${name} is not in sync yet`;
  });
  return [whyNoVote(cluster, name), ...reasons].find(Boolean);
}

/**
 * Describes the first service on a host that has failed, or that fails one of the checks in `checkNames`. Undefined if
 * there is none.
 */
export function troubleOn(
  cluster: Cluster,
  name: string,
  checkNames: readonly string[],
): string | undefined {
  for (const { name: service, failure, checks } of servicesOn(cluster, name)) {
    const check = checks.find(
      (one) => one.result === CheckResult.FAILED && checkNames.includes(one.name),
    );
    if (failure !== '' || check !== undefined)
      return `${service} on ${name}: ${failure || check?.text}`;
  }
  return undefined;
}

/** Returns the first host on which a major upgrade holds the data of this service, or of any. */
export function hostHeldForUpgrade(cluster: Cluster, service?: string): string | undefined {
  const isHeld = ({ name, checks }: Service) =>
    name === (service ?? name) && isHeldForUpgrade(wireChecks.fromWire(checks, 'checks'));
  return groupsIn(cluster)
    .flatMap(({ runners }) => runners)
    .find(({ services }) => services.some(isHeld))?.name;
}

/** Throws if a check prevents the restart of one of a host's services. */
export function requireRestartable(cluster: Cluster, name: string): void {
  const check = servicesOn(cluster, name)
    .flatMap(({ checks }) => wireChecks.fromWire(checks, 'checks'))
    .find(
      ({ prevents, result, untried }) => prevents === 'restart' && result !== 'passed' && !untried,
    );
  if (check !== undefined)
    throw refused(
      `a service on ${name} ${describeRestartHarm(check)}`,
      'when that is resolved, run the same command again',
    );
}

/** Throws if a service would destroy data when this host gives up its role as master. `group` limits the search. */
export function requireLosslessStepDown(cluster: Cluster, name: string, group?: string): void {
  const groups = groupsIn(cluster).filter(
    (one) => one.master === name && one.group === (group ?? one.group),
  );
  const services = groups.flatMap(
    ({ runners }) => runners.find((one) => one.name === name)?.services ?? [],
  );
  for (const { name: service, checks } of services) {
    const check = wireChecks
      .fromWire(checks, 'checks')
      .find(({ prevents, result }) => prevents === 'step-down' && result !== 'passed');
    if (check !== undefined)
      throw refused(describeStepDownLoss(name, service, check), 'then run the same command again');
  }
}

function servicesOn(cluster: Cluster, name: string): readonly Service[] {
  return groupsIn(cluster).flatMap(
    ({ runners }) => runners.find((one) => one.name === name)?.services ?? [],
  );
}

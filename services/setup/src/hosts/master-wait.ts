// Judges the wait for masters after a majority was given up. If a service waits for data that only the lost hosts may
// have, it goes on without them.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Runner, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ReadReplicaState, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration } from '@koi/lib/base/time';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import { refused } from '@koi/lib/terminal/command-failure';
import { groupsIn } from './cluster-survey.ts';
import type { Action, Wait } from './host-work.ts';
import { replicaStates } from './replica-hosts.ts';

/** If the hosts that are left have every commit, the leader has chosen one by then. */
const ELECTED_WITHIN: Duration = 10_000;

type Group = ReturnType<typeof groupsIn>[number];

interface Lack {
  readonly missing: string;
  /** What the leader must be told, because waiting does not help. */
  readonly order?: Action;
}

/** Undefined: each group that can have a master has one. */
export function judgeMasters(
  { host, lost }: Wait & { kind: 'await-masters' },
  cluster: Cluster | undefined,
  waited: Duration,
): Lack | undefined {
  if (cluster === undefined) return { missing: 'no elector answers' };
  if (cluster.maintenance)
    throw refused(
      'maintenance was on, so nobody is elected',
      '`koi-admin maintenance off` ends it: then type this command again',
    );
  const unserved = groupsIn(cluster).find(lacksMaster);
  if (unserved === undefined) return undefined;
  const { group, master, target, replicated, waiting } = unserved;
  const missing = waiting || 'nobody is master yet';
  if (waited < ELECTED_WITHIN) return { missing };
  // A master that died in maintenance is never counted out by the clock.
  if (lost.includes(master))
    return { missing, order: { kind: 'confirm-down', host, name: master, group } };
  const set = replicated.find(({ inSync }) => inSync.some((name) => lost.includes(name)));
  if (set === undefined || master !== '' || target !== '') return { missing };
  const name = bestFor(set.service, heardIn(unserved));
  return {
    missing: `${name} goes on with the data that it has`,
    order: { kind: 'accept-loss', host, name, group },
  };
}

function heardIn({ runners }: Group): readonly Runner[] {
  return runners.filter(({ state }) => state !== RunnerState.DISCONNECTED);
}

function lacksMaster(group: Group): boolean {
  const heard = heardIn(group);
  const isServed = heard
    .find(({ name, state }) => name === group.master && state === RunnerState.MASTER)
    ?.services.every((one) => one.state === ServiceState.PROMOTED || one.onProbation);
  return !group.manual && heard.length > 0 && !isServed;
}

function bestFor(service: string, heard: readonly Runner[]): string {
  const dataOf = ({ services }: Runner) =>
    services.find(({ name }) => name === service)?.data ?? '';
  // Of hosts with the same data, a standby comes first, then a read replica that has replayed them.
  const rankOf = (runner: Runner) =>
    replicaStates(runner).reduce<number>(
      (sum, state) => sum + (state === ReadReplicaState.SERVING ? 1 : 2),
      0,
    );
  const [best] = heard.toSorted(
    (one, other) => compareServiceData(dataOf(other), dataOf(one)) || rankOf(one) - rankOf(other),
  );
  return best?.name ?? '';
}

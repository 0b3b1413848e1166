// Checks that a cluster recovers after a storm of faults: within a limited time it has one leader and, if any runner
// can be master, exactly one master. After that nothing changes any more.
import type { ClusterView } from '../../../services/elector/src/core/facts/view.ts';
import { PAUSE_MAX } from '../../../services/runner/src/core/service/restarts.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { GROUP } from '../hosts/sim-host.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import { slowestWrite } from '../plan/slow-plan.ts';

/** The state that must not change once the cluster has recovered. */
export interface Calm {
  readonly leader: string;
  readonly term: number;
  readonly epoch: number;
  readonly master: string | undefined;
  /** The second service group, if there is one. */
  readonly second?: Pick<Calm, 'epoch' | 'master'>;
}

/** The time from a master's death to the next promotion on which `patience` is based, in milliseconds. */
const USUAL = 2_600;

/** The writes in a row that a recovery may need: a claim that fails, the next one, and a few commits. */
const RECOVERY_WRITES = 12;

/** How long a cluster may take to recover. */
export function patience({ plan, pastTimes }: Cluster): number {
  const usual = plan.fast ? 0.25 : 1;
  const slowest = [...pastTimes].map((times) => (times.masterLease + times.demoteGrace) / USUAL);
  const scale = Math.max(usual, ...slowest);
  // A service that the storm broke counts as failed only after `fall` bad answers in a row.
  const { fall = 1 } = plan.manners.talks ?? {};
  const doubtful = (fall - 1) * plan.statusInterval;
  const pause = plan.hasApplications ? PAUSE_MAX : 0;
  // The last move shows only when the services directory is read again.
  const unnoticed = plan.stack === 'moves' ? plan.statusInterval : 0;
  const waits = unnoticed + pause + doubtful + plan.initialPromotion + plan.recoveryDelay;
  return 12_000 * scale + waits + RECOVERY_WRITES * slowestWrite(plan);
}

/** How long a recovered cluster is checked for further changes. */
export function watch({ times, plan }: Cluster): number {
  // A decision that waits behind another write shows only after both.
  return 5 * times.leaderLease + 2 * slowestWrite(plan);
}

/** Returns what is wrong with a cluster that should have recovered, or its state if nothing is. */
export function judge(cluster: Cluster): Calm | string {
  const { leaders, electors, runners } = cluster;
  const [leader, ...others] = leaders;
  if (leader === undefined) return 'nobody leads';
  if (others.length > 0) return `${leaders.map(({ name }) => name).join(' and ')} lead`;
  for (const elector of electors) {
    if (elector.leader !== leader.name)
      return `${elector.name} does not know that ${leader.name} leads`;
  }
  const view = leader.view();
  if (view === undefined) return `${leader.name} shows nothing`;
  const { term } = view;
  const main = judgeRole(runners, view);
  if (typeof main === 'string') return main;
  const calm = { leader: leader.name, term, ...main };
  const seconds = cluster.seconds.filter(({ isOpen }) => isOpen);
  if (seconds.length === 0) return calm;
  const group = view.groups?.find(({ name }) => name === GROUP);
  if (group === undefined) return `${leader.name} knows no group ${GROUP}`;
  const second = judgeRole(seconds, group);
  return typeof second === 'string' ? `group ${GROUP}: ${second}` : { ...calm, second };
}

/** Does the same for one service group. */
function judgeRole(
  runners: readonly SimRunner[],
  view: Pick<ClusterView, 'epoch' | 'master' | 'waiting'>,
): Pick<Calm, 'epoch' | 'master'> | string {
  const { epoch } = view;
  for (const { name, services, scripts } of runners) {
    const down = services.find((one) => one.onFailure && !scripts.standing(one.name).up);
    if (down !== undefined) return `${down.name} of ${name} does not run`;
  }
  if (runners.every(({ services, scripts }) => services.length === 0 && !scripts.promoted))
    return { epoch, master: runners.find(({ goesBy }) => goesBy === view.master)?.name };
  const able = runners.filter(({ mode }) => mode === 'active');
  const promoted = runners.filter(({ scripts }) => scripts.promoted);
  if (able.length === 0) {
    const [stray] = promoted;
    if (stray !== undefined) return `${stray.name} is passive and promoted`;
    return { epoch, master: undefined };
  }
  const [master, ...more] = promoted;
  if (master === undefined) {
    return `nobody is master: ${view.master ?? 'nobody'} is named, waiting: ${view.waiting}`;
  }
  if (more.length > 0) return `${promoted.map(({ name }) => name).join(' and ')} are promoted`;
  if (view.master !== master.goesBy) return `${master.name} is promoted, ${view.master} is named`;
  if (!master.scripts.promotedFully(master.services.map(({ name }) => name))) {
    return `${master.name} is master and not all of it is promoted`;
  }
  return { epoch, master: master.name };
}

// The plan that `diff` shows and `apply` carries out, as data.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { Failure } from '@koi/lib/terminal/command-failure';
import { groupsIn } from '../hosts/cluster-survey.ts';
import type { FileDiff } from '../hosts/file-diff.ts';
import type { WantedTimes } from '../own-host/wanted-times.ts';
import type { WantedService } from './description.ts';

/** What clients may notice of a change, from the least to the most. */
export const EFFECTS = {
  nothing: 'nothing',
  reload: 'a reload, which disconnects nobody',
  restart: 'a restart of the service',
  switchover: 'a switchover',
  stop: 'a service or an address goes away',
} as const;

export type Effect = keyof typeof EFFECTS;

type Names = readonly string[];

/** Each kind is the work of one of koi's commands. */
export type Work =
  | { readonly kind: 'init' }
  /** `without`: the services that a passive host does not get. */
  | { readonly kind: 'add-host'; readonly without: Names }
  | { readonly kind: 'remove-host' }
  | { readonly kind: 'upgrade' }
  | { readonly kind: 'set-times'; readonly times: WantedTimes }
  | { readonly kind: 'settings' }
  | { readonly kind: 'watchdog'; readonly device: boolean | string }
  | { readonly kind: 'add-service'; readonly service: WantedService }
  /** `spared`: the described services that this copy leaves out. `changed`: those that it adds or changes. */
  | {
      readonly kind: 'copy-services';
      readonly changed: Names;
      readonly spared: Names;
      readonly removed: Names;
    }
  | { readonly kind: 'restart'; readonly group: string };

export type Change = Work & {
  readonly title: string;
  /** The names of the hosts that it is about. */
  readonly hosts: Names;
  readonly effect: Effect;
  readonly files: readonly FileDiff[];
};

/** A reason for which `apply` changes nothing at all. */
export interface Obstacle {
  readonly cause: string;
  readonly remedy: string;
}

export interface Plan {
  /** In the order in which they are carried out. */
  readonly changes: readonly Change[];
  /** The differences that `apply` leaves as they are, each as a sentence. */
  readonly kept: Names;
  /** The data that the changes destroy, each as a sentence. */
  readonly losses: Names;
  readonly obstacles: readonly Obstacle[];
}

/** What the command line adds to a description. */
export interface Wishes {
  /** The SHA-256 of the package. Undefined: none was given. */
  readonly packageDigest: string | undefined;
  readonly remove: Names;
  readonly create: Names;
  readonly shortenDelay: Names;
}

export function joinPlans(...plans: readonly Partial<Plan>[]): Plan {
  return {
    changes: plans.flatMap(({ changes = [] }) => changes),
    kept: plans.flatMap(({ kept = [] }) => kept),
    losses: plans.flatMap(({ losses = [] }) => losses),
    obstacles: plans.flatMap(({ obstacles = [] }) => obstacles),
  };
}

/** Returns the plan with one change, which by default no client notices. */
export function changing(
  work: Work,
  title: string,
  hosts: Names,
  { effect = 'nothing', files = [] }: Partial<Pick<Change, 'effect' | 'files'>> = {},
): Partial<Plan> {
  return { changes: [{ ...work, title, hosts, effect, files }] };
}

export function obstructed(cause: string, remedy: string): Partial<Plan> {
  return { obstacles: [{ cause, remedy }] };
}

/** Returns the refusal of one of koi's checks as an obstacle, so that it is known before the first change. */
export function refusalOf(check: () => void, remedy: string): Partial<Plan> {
  try {
    check();
    return {};
  } catch (error) {
    if (error instanceof Failure) return obstructed(error.message, remedy);
    throw error;
  }
}

export function worstOf(effects: readonly Effect[]): Effect {
  const order = Object.keys(EFFECTS);
  return effects.reduce(
    (worst, one) => (order.indexOf(one) > order.indexOf(worst) ? one : worst),
    'nothing',
  );
}

/** Whether a host is the master of this group, or without `group` of any. */
export function isMaster(cluster: Cluster | undefined, name: string, group?: string): boolean {
  return (cluster === undefined ? [] : groupsIn(cluster)).some(
    (one) => one.master === name && one.group === (group ?? one.group),
  );
}

/** Sorts hosts so that the masters come last, and the leader before them. */
export function masterLast<One extends { readonly name: string }>(
  hosts: readonly One[],
  cluster: Cluster | undefined,
): readonly One[] {
  const rank = ({ name }: One) =>
    (isMaster(cluster, name) ? 2 : 0) + Number(name === cluster?.leader);
  return hosts.toSorted((one, other) => rank(one) - rank(other));
}

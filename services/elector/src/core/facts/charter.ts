// The charter: the small document in which the electors keep who is master, what administrators ordered, and the
// timeline. It survives any leader (C1 to C4). A charter is never changed in place.
import { groupOption } from '@koi/lib/base/group-name';
import type { Duration, WallTime } from '@koi/lib/base/time';
import type { KeptValue } from '@koi/lib/protocol/bulletin';
import type { Exclusion } from '@koi/lib/protocol/exclusion';
import { describeLosable, type InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { Boot, LostLease } from '@koi/lib/protocol/report';
import type { FailoverView } from './failover.ts';
import type { EventRule, RejectionRule, UnknownRule } from './rule-names.ts';

/** Orders charters: term first, then index. */
export interface Version {
  readonly term: number;
  readonly index: number;
}

/** A decision of a leader or an administrator, or a change that the leader saw. */
export type EventKind = 'decision' | 'change';

/** Why a runner cannot be master. */
export interface Rejection {
  readonly runner: string;
  /** Empty in the last entry of a list that was shortened. */
  readonly rule: RejectionRule | UnknownRule | '';
  readonly reason: string;
}

/** One event of the timeline with its reason. */
export interface Decision {
  /** Decisions and changes share one count, so no two events have the same number. */
  readonly number: number;
  readonly kind: EventKind;
  /** The time of the event, for display. */
  readonly at: WallTime;
  readonly term: number;
  readonly epoch: number;
  /** The runner or elector that the event is about. Empty for the cluster. */
  readonly subject: string;
  /** The rule that decided, as in "longest-uptime", or the kind of change. */
  readonly rule: EventRule;
  readonly text: string;
  /** If a master was chosen: the runners that could not be master at that moment, and why. */
  readonly rejected: readonly Rejection[];
  /** The group of services that the event is about. Absent for services in no group, and for the cluster. */
  readonly group?: string;
  /** If a master was chosen: why, as in "it has the highest priority (2)". */
  readonly choiceReason?: string;
  /** For `not-heard` and `lease-lost`: for how long the runner had been silent, or demoted. */
  readonly silence?: Duration;
  /** For `lease-lost`. */
  readonly lostLease?: LostLease;
  /** For `in-sync`: the service whose hosts have changed. */
  readonly service?: string;
  /** For `unprotected`: what that means for the users. */
  readonly impact?: string;
}

/** The state of one group of services: its master, its epoch, and what administrators want. */
export interface Role {
  /** The newest change of maintenance whose end the master has acknowledged, or that came before its epoch (M8). */
  readonly maintenanceAcknowledged: number;
  /** Nobody is elected until an administrator asks for it. */
  readonly manual: boolean;
  /** The runner that an administrator wants as master. */
  readonly target: string | undefined;
  /** M15: whether the switchover to the target is never given up for being slow. It is set with each new target. */
  readonly forced: boolean;
  /** M19: the host that served before the last switchover, as long as koi may go back to it. */
  readonly returnTo?: string | undefined;
  /** The master. It stays here until it is released or counted out, whatever administrators want. */
  readonly master: string | undefined;
  /** The session for which the epoch was committed (M7). */
  readonly masterSession: string | undefined;
  /** M8: the boot in which the last master has held its epoch. Absent: not known. */
  readonly masterBoot?: Boot | undefined;
  readonly epoch: number;
  /**
   * S3: if this epoch has resumed a suspended master, the epoch in which that was promoted. M16: from the arrival of a
   * service with data until the next election, an epoch above all that any group had used.
   */
  readonly promotedIn?: number | undefined;
  /** The runners that an administrator has stopped. */
  readonly stopped: readonly string[];
  /** For each runner, a counter that rises with each `recover` order. */
  readonly recovery: Readonly<Record<string, number>>;
  /** For each runner, a counter that rises with each `reconfigure` order. */
  readonly reconfigure: Readonly<Record<string, number>>;
  /** All runners that have ever reported and were not forgotten. */
  readonly runners: readonly string[];
  /** The values that the masters' services have stored (bulletin.ts). */
  readonly values: readonly KeptValue[];
  /** Which hosts have every confirmed commit, for each service that replicates its data (D1). */
  readonly inSync: readonly InSyncSet[];
}

export type RestartStep = 'begin' | 'switchover' | 'stop' | 'start' | 'review' | 'over';

/** A restart of the services of one host after the other. */
export interface Restart {
  readonly number: number;
  /** Undefined: all services. */
  readonly group: string | undefined;
  /** What happens to the first host in `left`. */
  readonly step: RestartStep;
  /** The hosts that are still to be restarted, the present one first. */
  readonly left: readonly string[];
  readonly done: readonly string[];
  /** Why it has ended early. Empty: it has not. */
  readonly failure: string;
  /** The services in which the present host was in sync before it was stopped. */
  readonly synced: readonly string[];
  /** Whether the step `review` is still to come. */
  readonly reviews: boolean;
}

/**
 * `settled`: the group may run the service. `leaving`: no group may, and the old one takes it down. `arriving`: it has
 * data, and waits until the new group has no master. `shared`: several groups ran it before it had a home, and all may
 * continue.
 */
export type HomeStage = 'settled' | 'leaving' | 'arriving' | 'shared';

/** M16: the group to which a service belongs. The empty name stands for the services in no group. */
export interface Home {
  readonly service: string;
  readonly group: string;
  /** The group from which it moves, or has last moved. */
  readonly from: string;
  readonly stage: HomeStage;
  /** The revision of its last change. */
  readonly number: number;
}

/** The state of the whole cluster. Its own role is that of the services in no group. */
export interface Charter extends Role {
  readonly version: Version;
  /** Rises by one with each commit, for people. */
  readonly revision: number;
  /** The elector list of the leader that wrote this version (P1). */
  readonly electors: readonly string[];
  readonly maintenance: boolean;
  /** Rises each time maintenance is turned on or off. */
  readonly maintenanceChange: number;
  /** The named groups of services. Absent if there are none. */
  readonly groups?: Readonly<Record<string, Role>> | undefined;
  /** M16. Absent: there have never been groups, or the charter was stored in a format without homes. */
  readonly homes?: readonly Home[] | undefined;
  /** The newest epoch of any named group, or one that lost electors may have used (P12). Absent: there is none. */
  readonly groupEpoch?: number | undefined;
  /**
   * Only in the view of one group: its name, and the masters of the other groups. The charter itself never has them.
   */
  readonly seenBy?: string;
  readonly otherMasters?: readonly string[];
  /** The rolling restart that runs, or the last one. Absent: there has been none. */
  readonly restart?: Restart;
  /** P14: the hosts and machines that are refused. Absent: there are none. */
  readonly exclusions?: readonly Exclusion[];
  /** The last event for which a notification was sent or is not needed (`notify`). Undefined before the first one. */
  readonly notified: number | undefined;
  /** The timeline, oldest first: at most `DECISIONS_MAX` decisions and `CHANGES_MAX` changes. */
  readonly decisions: readonly Decision[];
  /** The last `REPORTS_MAX` changes of master in all groups, oldest first. Absent: there has been none. */
  readonly reports?: readonly FailoverView[] | undefined;
}

export const DECISIONS_MAX = 200;

/** How many changes the timeline keeps. They are counted apart, so that many changes never push out a decision. */
export const CHANGES_MAX = 200;

/** The longest text of an event in UTF-8 bytes. It has room for a script's error and a remedy. */
export const DECISION_BYTES_MAX = 1_000;

/** An event keeps as many rejections as fit into this many bytes, together with its text. */
export const WITH_REJECTIONS_BYTES_MAX = 400;

/**
 * Returns a runner's counter, or 0 if it has none. This is safe for names of built-in properties, such as
 * `constructor`.
 */
export function countOf(counters: Readonly<Record<string, number>>, runner: string): number {
  return Object.hasOwn(counters, runner) ? (counters[runner] ?? 0) : 0;
}

/** Whether version `a` is newer than `b`. Any version is newer than none. */
export function newer(a: Version, b: Version | undefined): boolean {
  if (b === undefined) return true;
  return a.term > b.term || (a.term === b.term && a.index > b.index);
}

/** M3, C4: the newest epoch of all. All groups share one count of epochs. */
export function newestEpoch({ epoch, groupEpoch = 0 }: Charter): number {
  return Math.max(epoch, groupEpoch);
}

/**
 * S3: returns the epoch in which the present primary was promoted. It is earlier than `epoch` if the primary was
 * suspended and resumed since.
 */
export function promotionEpoch({ epoch, promotedIn }: Pick<Role, 'epoch' | 'promotedIn'>): number {
  return promotedIn ?? epoch;
}

/** The services of which a value or an in-sync set is stored. */
export function storedServices({
  values,
  inSync,
}: Pick<Role, 'values' | 'inSync'>): readonly string[] {
  return [...values, ...inSync].map(({ service }) => service);
}

/** D6: why a runner may not be master. Undefined if it has all confirmed commits of every replicating service. */
export function lackOfData(runner: string, { inSync }: Charter): string | undefined {
  const set = inSync.find(({ members }) => !members.includes(runner));
  return set && `${set.service} may lack ${describeLosable(set)} there`;
}

/** Returns a quoted `koi-admin` command for use in messages, with `--group` if the charter is the view of a group. */
export function commandFor({ seenBy = '' }: Charter, command: string): string {
  return `"koi-admin ${command}${groupOption(seenBy)}"`;
}

/** Returns the initial state of a group of services: no master, no runners, epoch 0. */
export function foundingRole(): Role {
  return {
    maintenanceAcknowledged: 0,
    manual: false,
    target: undefined,
    forced: false,
    returnTo: undefined,
    master: undefined,
    masterSession: undefined,
    masterBoot: undefined,
    epoch: 0,
    promotedIn: undefined,
    stopped: [],
    recovery: {},
    reconfigure: {},
    runners: [],
    values: [],
    inSync: [],
  };
}

/** The first charter of a new cluster: it knows no runner, and there has never been a master. */
export function foundingCharter(): Charter {
  return {
    ...foundingRole(),
    version: { term: 0, index: 0 },
    revision: 0,
    electors: [],
    maintenance: false,
    maintenanceChange: 0,
    notified: undefined,
    decisions: [],
  };
}

/** Whether an administrator has removed a runner, which has not come back since. */
export function isRemoved(runner: string, { runners, decisions }: Charter): boolean {
  if (runners.includes(runner)) return false;
  return decisions.some(({ rule, subject }) => rule === 'forget' && subject === runner);
}

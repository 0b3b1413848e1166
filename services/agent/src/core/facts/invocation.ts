// What koi asks of the agent in one call: the action, and the environment of koi-service(7).
import { groupOption } from '@koi/lib/base/group-name';
import type { Action } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import type { CommitPolicy } from '@koi/lib/protocol/in-sync-set';
import type { Position } from './position.ts';

export interface Member {
  readonly name: string;
  /** Empty while koi does not know it. */
  readonly address: string;
  /** The addresses from which its host connects to the others. Absent while koi does not know them. */
  readonly sources?: readonly string[] | undefined;
}

export interface Master extends Member {
  readonly epoch: number;
  /** The epoch of its promotion, if its primary has only been suspended and resumed since (S6). */
  readonly promotedIn?: number | undefined;
}

/** The hosts of which a majority has every confirmed commit (D1). */
export interface InSync {
  readonly commits: CommitPolicy;
  readonly members: readonly string[];
  /** The members that the leader proposes instead (D2); empty if it proposes none. */
  readonly next: readonly string[];
}

/** The record that the present master has to have (D4). */
export interface Needed {
  readonly host: string;
  readonly position: Position;
  /** The record starts at the position, and a primary wrote it as its last one when it shut down in order (D5). */
  readonly isLast: boolean;
}

/** The arguments of one call from koi-runner: the action, the state of the cluster, and the common settings. */
export interface Invocation {
  readonly action: Action;
  readonly host: string;
  /** Absent: the service is in no group. */
  readonly group?: string;
  readonly members: readonly Member[];
  /** Their addresses are as in koi.yaml, and so may be names. */
  readonly electors: readonly Member[];
  /** The addresses at which the group's services send clients to its databases. */
  readonly clientAddresses: readonly string[];
  /** All addresses to which the group's services send clients, also those of an application. Absent: none. */
  readonly groupAddresses?: readonly string[];
  /** The state of the host, such as `master` or `stopped`. */
  readonly state: string;
  readonly isPromoted: boolean;
  readonly epoch: number;
  /** The master, if it is another host and its address is known. */
  readonly master: Master | undefined;
  /** Why a service is demoted or stopped, such as `planned` or `failure`. */
  readonly reason: string;
  readonly timeLimit: Duration;
  /** Whether the configuration sets `timeLimit`, so that the call cannot ask for more. */
  readonly isTimeFixed?: boolean;
  /** Whether the leader asks this host to seal: to stop following the last primary, and to report its position. */
  readonly isSealing: boolean;
  /** Whether maintenance is about to begin, so that this may be the last status until its end. */
  readonly beginsMaintenance?: boolean;
  /** Only while sealing, and if koi-runner knows it: no host has been promoted after this epoch. */
  readonly lastPromotion?: number | undefined;
  /** Undefined while the leader keeps no set. `inSyncOf` then knows which hosts count. */
  readonly inSync: InSync | undefined;
  readonly needed: Needed | undefined;
  /** The text that the last primary has stored in the cluster, and whether a majority of the electors has it. */
  readonly value: string;
  readonly isKept: boolean;
  /** The settings `synchronous`, `first-host` and `accept-loss`. */
  readonly commits: CommitPolicy;
  readonly firstHost: string;
  readonly acceptedLoss: number | undefined;
  /** The hosts in `read-replicas` and `delayed-replicas`. read-replica.ts decides when that takes effect. */
  readonly readReplicas: readonly string[];
  /** The setting `delay` if this host is in `delayed-replicas`, otherwise 0. */
  readonly delay: Duration;
}

/**
 * Returns a koi-admin command to suggest in a message. It names the service's group, or it would act on another group's
 * database.
 */
export function adminCommand({ group = '' }: Invocation, words: string): string {
  return `koi-admin ${words}${groupOption(group)}`;
}

/** Whether koi counts on this host's server as the primary. */
export function isMaster({ invocation }: { readonly invocation: Invocation }): boolean {
  return invocation.isPromoted && invocation.state === 'master';
}

/** Returns the other hosts of the cluster whose addresses koi knows. */
export function otherMembers({ members, host }: Invocation): readonly Member[] {
  return members.filter(({ name, address }) => name !== host && address !== '');
}

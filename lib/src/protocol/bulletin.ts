// The bulletin: data that the leader sends to every runner for its services. It lists the runners with their
// addresses, the values that services store in the cluster, and the hosts in sync. A runner gets the whole bulletin
// when it lacks the newest one.
import type { InSyncSet } from './in-sync-set.ts';

/** A runner and the address of its host. */
export interface Member {
  readonly name: string;
  /** An IP address; empty: unknown. */
  readonly address: string;
  /** The addresses from which its host connects to the others. Absent: unknown. */
  readonly sources?: readonly string[] | undefined;
  /** Only for a master with a failed check: this runner could take over, and none of its checks has failed. */
  readonly healthyStandby?: boolean | undefined;
  /**
   * Like `healthyStandby`, for a runner that shares some of the master's troubles: the services in which it does
   * better.
   */
  readonly healthyIn?: readonly string[] | undefined;
}

/** The maximum number of a member's `sources`. */
export const SOURCES_MAX = 16;

/** A text that a service on the master has stored for all hosts; it survives failovers. */
export interface KeptValue {
  readonly service: string;
  readonly text: string;
}

/** M16: which services a runner may supervise. A service in neither list continues, but does not begin. */
export interface HomeOrders {
  /** Rises with each change, so that the bulletin never gets an earlier number again. */
  readonly number: number;
  /** The services that belong to the runner's group. */
  readonly own: readonly string[];
  /** The services that belong to another group, or are moving. */
  readonly foreign: readonly string[];
}

/** The maximum number of services with a home. */
export const HOMES_MAX = 4_096;

export interface Bulletin {
  /** A hash of the content: the same content has the same number. */
  readonly number: number;
  readonly members: readonly Member[];
  readonly values: readonly KeptValue[];
  readonly inSync: readonly InSyncSet[];
  /** The services that work on the master, and are on probation on the receiving host. */
  readonly proven: readonly string[];
  /** Absent: the runner supervises all services that it has. */
  readonly homes?: HomeOrders | undefined;
}

/** The maximum length of a value, in bytes of UTF-8. */
export const VALUE_BYTES_MAX = 1_024;

/** The maximum number of services that store a value. */
export const VALUES_MAX = 32;

/**
 * Creates a bulletin, the data that the leader sends to every runner for its services. Its number is a hash of the
 * content, and never 0, which means "no bulletin".
 */
export function bulletinOf(
  members: readonly Member[],
  values: readonly KeptValue[],
  inSync: readonly InSyncSet[],
  proven: readonly string[] = [],
  homes?: HomeOrders,
): Bulletin {
  const content = [members, values, inSync, ...proven, ...(homes ? [homes] : [])];
  const number = fingerprint(JSON.stringify(content));
  return { number, members, values, inSync, proven, ...(homes && { homes }) };
}

/** FNV-1a with 32 bits. It only has to distinguish a bulletin from the next one. */
function fingerprint(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  }
  return hash >>> 0 || 1;
}

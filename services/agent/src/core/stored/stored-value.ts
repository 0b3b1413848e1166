// The text that a primary stores in the cluster, such as "7012345678901234567 3 12 sync =": the identity of the
// database, the primary's history, and the epoch in which that started.
//
// While the leader keeps no in-sync set, the value lists the hosts instead of "=", and that list shows who has all
// commits. A first primary lists itself in this way. The values of ef68232 always have a list, and may end with the
// position of a shutdown: "sync a b c ended=a:12:0/3000060".
import type { InSync, Invocation } from '../facts/invocation.ts';
import type { Reports } from '../facts/move.ts';

export interface ClusterIdentity {
  /** The same in all copies of the cluster's database. */
  readonly database: string;
  /** The history of the last primary, and the epoch in which that started. Both are 0 if the value has neither. */
  readonly history: number;
  readonly epoch: number;
}

/** Why a host declines a promotion if neither an in-sync set nor the stored value shows that it has every commit. */
export const NO_SET_YET = 'koi does not know yet which hosts are in sync';

function wordsOf(value: string): readonly string[] {
  return value.replace(/ ended=.*$/s, '').split(' ');
}

/**
 * Parses the value that the last primary has stored in the cluster. Undefined if it is empty: there has been no primary
 * yet.
 */
export function clusterIdentityIn(value: string): ClusterIdentity | undefined {
  if (value === '') return undefined;
  const [database = '', history = '', epoch = ''] = wordsOf(value);
  // A value of ef68232 or 05514e2 may have any text in the place of these numbers.
  if (!/^\d{1,15} \d{1,15}$/.test(`${history} ${epoch}`)) return { database, history: 0, epoch: 0 };
  return { database, history: Number(history), epoch: Number(epoch) };
}

/**
 * Returns the leader's in-sync set. If the leader keeps none, returns a set of the hosts that the stored value lists,
 * which may be empty.
 */
export function inSyncOf({ inSync, value }: Invocation): InSync {
  if (inSync !== undefined) return inSync;
  const [, , , mode, ...hosts] = wordsOf(value);
  const isList =
    (mode === 'sync' || mode === 'off') && hosts.every((host) => /^[\w.-]+$/.test(host));
  return { commits: mode === 'off' ? 'off' : 'available', members: isList ? hosts : [], next: [] };
}

/**
 * Formats the value that a primary stores in the cluster, such as "7012345678901234567 3 12 sync =". While the leader
 * keeps no in-sync set, the hosts in sync are listed instead of "=".
 */
export function valueText(
  { database, history, epoch }: ClusterIdentity,
  invocation: Invocation,
): string {
  const start = `${database} ${history} ${epoch}`;
  if (invocation.inSync !== undefined) return `${start} sync =`;
  const hosts = inSyncOf(invocation).members.join(' ') || invocation.host;
  return `${start} ${invocation.commits === 'off' ? 'off' : 'sync'} ${hosts}`;
}

/**
 * Returns the hosts that the stored value lists as a `replicas` report, or an empty object if it lists none or the
 * leader has an in-sync set. A standby that seals passes the list on to the leader in this way.
 */
export function listedReplicas(invocation: Invocation): Pick<Reports, 'replicas'> {
  const { commits, members } = inSyncOf(invocation);
  if (invocation.inSync !== undefined || members.length === 0) return {};
  return { replicas: { commits, hosts: members } };
}

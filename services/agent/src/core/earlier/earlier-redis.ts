// The electors of ef68232 kept no in-sync set, so a Redis master lists the hosts that keep up in its stored value.
// After an upgrade only that list shows who has the data, so it counts until the leader has a set. Later additions to
// the value start with a -, since earlier releases then take them for hosts that do not exist.
import type { Invocation } from '../facts/invocation.ts';
import type { Reports } from '../facts/move.ts';

interface StoredList {
  readonly master: string;
  readonly followers: readonly string[];
}

/**
 * Whether the list in the stored value names this host, as master or as a replica that keeps up. False without a list.
 */
export function isListedInSync(list: StoredList | undefined, { host }: Invocation): boolean {
  return list !== undefined && [list.master, ...list.followers].includes(host);
}

/**
 * Returns the stored list of hosts as a `replicas` report, or an empty object if the leader has an in-sync set. A
 * replica that seals passes the list on to the leader in this way.
 */
export function listedHosts(
  { master, followers }: StoredList,
  { inSync }: Invocation,
): Pick<Reports, 'replicas'> {
  if (inSync !== undefined) return {};
  return { replicas: { commits: 'off', hosts: [master, ...followers] } };
}

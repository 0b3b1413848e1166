// Finds writes that only one side has. A script can keep its writes from the replicas, and so can DEBUG and modules.
import type { RedisSnapshot } from './snapshot.ts';

/**
 * Returns a message if a database has another number of keys on this replica than on its master, otherwise undefined.
 * Only answers with the same offset can be compared, so the last result (`before`) holds until there are such answers
 * again, or until the link ends.
 */
export function keyDifferenceOf(
  { server, probes }: RedisSnapshot,
  before: string | undefined,
): string | undefined {
  if (server.kind === 'silent') return before;
  if (server.kind === 'stopped' || !server.isLinked) return undefined;
  const { master } = probes;
  if (master?.replicationId !== server.replicationId || master.offset !== server.offset)
    return before;
  const databases = [...new Set([...master.keys.keys(), ...server.keys.keys()])];
  const name = databases.find((one) => master.keys.get(one) !== server.keys.get(one));
  if (name === undefined) return undefined;
  return `${name} has ${server.keys.get(name) ?? 0} keys here, but ${master.keys.get(name) ?? 0} on the master`;
}

/**
 * Returns the updated baseline for Redis' count of failed writes: its value when the replica last had no link, or after
 * a reset. The count includes errors from loading the log and from before a new copy, and CONFIG RESETSTAT lowers it.
 */
export function failedBeforeLinkOf({ server }: RedisSnapshot, before: bigint): bigint {
  if (server.kind !== 'answering') return before;
  return server.isLinked && server.failedWrites >= before ? before : server.failedWrites;
}

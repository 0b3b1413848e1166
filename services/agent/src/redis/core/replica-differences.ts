// Finds writes that only one side has. A script can keep its writes from the replicas, and so can DEBUG and modules.
import type { RedisSnapshot } from './snapshot.ts';

/**
 * How a replica's keys differ from those of its master; undefined if they do not. Only answers with the same offset
 * can be compared, so the last finding holds until there are such answers again, or until the link ends.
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
  return `${name} has ${server.keys.get(name) ?? 0} keys here, and ${master.keys.get(name) ?? 0} on the master`;
}

/** Redis' count includes the errors in its log and those before a new copy, and CONFIG RESETSTAT lowers it. */
export function failedBeforeLinkOf({ server }: RedisSnapshot, before: bigint): bigint {
  if (server.kind !== 'answering') return before;
  return server.isLinked && server.failedWrites >= before ? before : server.failedWrites;
}

// Decides when a master has to refuse writes if it hears no replica. It then stops confirming them if it is cut off,
// since a broken network closes no connection, and only the leader can take a silent replica out of the set.
import type { Duration } from '@koi/lib/base/time';
import { outcomeOf } from '../../core/facts/call-memory.ts';
import { isMaster, type Member } from '../../core/facts/invocation.ts';
import { once } from '../../core/rules/rule-moves.ts';
import { type RedisMove, type RedisSituation, replicaOf } from './situation.ts';
import type { Answering } from './snapshot.ts';

/** A replica answers each second. One second after this lag, the master stops counting it. */
const SILENT_LAG = 2;

/** The time for a host to accept a connection. It is short, since clients wait for the status if that host is dead. */
const REACH_MAX: Duration = 200;

/** Returns the replicas in sync on which this master relies. One that has closed its connection has merely ended. */
function reliedOn(situation: RedisSituation<Answering>): readonly Member[] {
  const { invocation, inSync, server } = situation;
  // In maintenance no other host becomes master, and no status would notice that a replica has gone.
  if (!isMaster(situation) || server.source !== undefined || invocation.beginsMaintenance)
    return [];
  return invocation.members.filter(
    (member) => inSync.members.includes(member.name) && replicaOf(situation, member)?.isOnline,
  );
}

/** Returns the steps that try the hosts of those replicas, if all of them are silent. */
function reachingSteps(situation: RedisSituation<Answering>) {
  const members = reliedOn(situation);
  if (members.some((member) => (replicaOf(situation, member)?.lag ?? 0) < SILENT_LAG)) return [];
  const { port } = situation.settings;
  return members.map(
    ({ address }) => ({ kind: 'reach-peer', source: { address, port }, limit: REACH_MAX }) as const,
  );
}

/** Whether a silent replica is only busy, as with a long command: its host still accepts connections. */
function hasBusyReplica(situation: RedisSituation<Answering>): boolean {
  return reachingSteps(situation).some((step) => outcomeOf(situation, step)?.isReached);
}

/** Returns the next move that finds out whether the replicas are busy or out of reach, if that is not known yet. */
export function reachSilentReplica(situation: RedisSituation<Answering>): RedisMove | undefined {
  if (hasBusyReplica(situation)) return undefined;
  return reachingSteps(situation)
    .map((step) => once(situation, step))
    .find(Boolean);
}

/** Whether this master has to refuse writes when it hears no replica. */
export function awaitsReplica(situation: RedisSituation<Answering>): boolean {
  return reliedOn(situation).length > 0 && !hasBusyReplica(situation);
}

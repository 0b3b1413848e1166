// What is different with read replicas (D10). Redis itself knows no such role: its master treats all replicas alike.
import type { ReadReplicaState } from '@koi/lib/protocol/in-sync-set';
import { isNamedReplica } from '../../core/rules/read-replica.ts';
import { once } from '../../core/rules/rule-moves.ts';
import {
  hasLostData,
  masterToFollow,
  type RedisRule,
  type RedisSituation,
  replicaOf,
} from './situation.ts';
import type { Answering } from './snapshot.ts';

/**
 * Returns the state that this host reports as a read replica, `serving` or `unready`. Undefined if the settings do not
 * name it as one.
 */
export function redisReplicaStateOf(situation: RedisSituation): ReadReplicaState | undefined {
  const { invocation, server, probes, clusterValue } = situation;
  if (!isNamedReplica(invocation)) return undefined;
  if (server.kind !== 'answering' || server.loading !== undefined) return 'unready';
  if (server.source === undefined) return invocation.isPromoted ? 'serving' : 'unready';
  if (clusterValue === undefined || hasLostData({ ...situation, server })) return 'unready';
  const master = masterToFollow(situation);
  if (master === undefined) return 'serving';
  // The server notices a silent link only after `repl-timeout`: a minute.
  const isCutOff = probes.logins.get(master.name)?.failure?.kind === 'silent';
  const follows = server.isLinked && server.source.address === master.address;
  return follows && !isCutOff ? 'serving' : 'unready';
}

/** Before it ends, a server waits ten seconds for each replica that lacks writes. */
export const DROP_READ_REPLICAS: RedisRule<Answering> = {
  name: 'drop-read-replicas',
  about: 'koi disconnects the read replicas.',
  move: (situation) => {
    const { members, readReplicas } = situation.invocation;
    const linked = members.filter(
      (member) => readReplicas.includes(member.name) && replicaOf(situation, member) !== undefined,
    );
    const addresses = linked.map(({ address }) => address);
    return addresses.length === 0
      ? undefined
      : once(situation, { kind: 'drop-replicas', addresses });
  },
};

/**
 * Whether `client-output-buffer-limit` sets no limit for replicas. A master keeps in memory all that a slow replica has
 * not received yet.
 */
export function hasUnboundedBuffer({ config }: Answering): boolean {
  return /\b(slave|replica) 0 0 /.test(config?.get('client-output-buffer-limit') ?? '');
}

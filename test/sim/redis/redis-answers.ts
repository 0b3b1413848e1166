// What a simulated Redis server and its files show to the agent.
import type { DiskData } from '../../../services/agent/src/redis/core/disk-data.ts';
import {
  type Answer,
  NOBODY,
  type Silence,
  type Unanswered,
} from '../../../services/agent/src/redis/core/snapshot.ts';
import type { Aof, Files } from './redis-disk.ts';
import { countOf } from './redis-keys.ts';
import { NOWHERE } from './redis-replication.ts';
import type { RedisServer } from './redis-server.ts';

export const PORT = 6379;

const UNDER_WAY = { done: 0, total: undefined };

/** Why a server gives no answer; undefined if it does. `password` is that of a new connection. */
export function silenceOf(server: RedisServer | undefined, password?: string): Silence | undefined {
  if (server === undefined) return 'mute';
  if (!server.isRunning) return 'closed';
  if (server.blockage === 'stall' || server.blockage === 'command') return 'mute';
  if (password !== undefined && !server.admits(password)) return server.isFull ? 'full' : 'denied';
  return server.blockage === 'script' ? 'busy' : undefined;
}

export function unanswered(silence: Silence, isStalled = false): Unanswered {
  return { kind: 'silent', silence, why: `it is ${silence}`, isStalled };
}

/** INFO and PING. */
export function answerOf(server: RedisServer, now: number): Answer {
  const stream = server.replication;
  const { source, link, isLinked, downSince } = stream;
  const secondsSince = (moment = now) => Math.floor(now / 1_000) - Math.floor(moment / 1_000);
  return {
    source: source === undefined ? undefined : endpointOf(source),
    isLinked,
    wasLinked: downSince !== undefined,
    unheardFor: secondsSince(isLinked ? link?.heardAt : downSince),
    // A replica that does not know its place shows 1.
    offset: BigInt(source === undefined || stream.canContinue ? stream.offset : 1),
    unapplied: BigInt(isLinked && link ? link.received.offset - stream.offset : 0),
    hasBlockedClients: server.isPaused,
    replicationId: stream.id,
    formerReplicationId: stream.former?.id ?? '',
    formerEnd: BigInt(stream.former === undefined ? 0 : stream.former.offset + 1),
    replicas: [...stream.replicas].map(({ replica, state, acknowledged, acknowledgedAt }) => ({
      ...endpointOf(replica.name),
      isOnline: state === 'online',
      offset: BigInt(acknowledged),
      lag: secondsSince(acknowledgedAt),
    })),
    hasKeys: server.keys !== undefined,
    hasUnsavedWrites: server.keys !== server.disk.dump?.keys,
    keys: new Map(),
    isWritableReplica: server.isWritableReplica,
    failedWrites: 0n,
    keyAccesses: BigInt(countOf(server.keys)),
    freeConnections: server.isFull ? 0 : 100,
    loading: server.isLoading ? UNDER_WAY : undefined,
    copying: link?.state === 'copying' ? UNDER_WAY : undefined,
    writesAof: server.writesAof,
    isRewritingAof: server.isRewritingAof,
    hasRewriteFailed: false,
    isSaving: server.isSaving,
    hasSaveFailed: server.hasSaveFailed,
    refusal: server.refusesWrites ? 'MISCONF' : undefined,
  };
}

function endpointOf(address: string) {
  return address === NOWHERE ? NOBODY : { address, port: PORT };
}

export function aofPositionOf(aof: Aof | undefined): string | undefined {
  return aof && `${aof.rewrites}.${aof.length}`;
}

export function diskDataOf({ dump, aof }: Files): DiskData {
  return {
    dump: {
      path: 'its dump',
      hasData: dump?.keys !== undefined,
      writtenAt: dump?.writtenAt,
      // A dump has its time in whole seconds.
      startedAt: dump && dump.startedAt - (dump.startedAt % 1_000),
    },
    aof: {
      path: 'its AOF',
      hasData: aof?.keys !== undefined,
      writtenAt: aof?.writtenAt,
      position: aofPositionOf(aof),
    },
    unusedFile: undefined,
  };
}

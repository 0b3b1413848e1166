// What a server's host tells koi about its data and its replicas.
import { formatBytes } from '@koi/lib/base/byte-size';
import type { Duration } from '@koi/lib/base/time';
import type { Reports, Takeover } from '../../core/facts/move.ts';
import { aloneAtOf } from './lone-master.ts';
import { OTHERS_START_WITHIN, unstoredPassedOver, whyOutdated } from './restarted-data.ts';
import {
  followersOf,
  hasLostData,
  type RedisSituation,
  replicaOf,
  savesDumps,
} from './situation.ts';
import type { Answering } from './snapshot.ts';
import { hasHadData, type PassedOver, redisValueText } from './value.ts';

/** The offset that is reported for data from an append-only file, which has none. It ranks them above any dump. */
const OFFSET_OF_AOF = 1n << 60n;

/** The estimated time of a promotion. REPLICAOF NO ONE returns at once, so this is for the scripts around it. */
const PROMOTION_TIME: Duration = 100;

/** A cautious speed of a replica that applies writes. */
const BYTES_PER_MILLISECOND = 20_000;

const LARGE_BACKLOG: Duration = 1_000;

/**
 * Estimates how long this replica would need to take over: for its unapplied writes, and for the promotion (T4). It
 * applies writes as they arrive, so it has a backlog only during a pause.
 */
export function estimateTakeover({ unapplied }: Answering): Takeover {
  const backlog = Number(unapplied) / BYTES_PER_MILLISECOND;
  const remedy = 'wait for a large transaction to finish, or end a CLIENT PAUSE on this replica';
  const text = `${formatBytes(unapplied)} of writes have not been applied yet: ${remedy}`;
  return { backlog, promotion: PROMOTION_TIME, ...(backlog >= LARGE_BACKLOG && { text }) };
}

/**
 * Returns two dotted numbers by which the leader compares hosts: `data` ranks how much data this host has, and
 * `position` is what it reports when it seals. The position is "0" for lost or outdated data, and before the first
 * master.
 */
export function dataAndPositionOf(situation: RedisSituation<Answering>): {
  data: string;
  position: string;
} {
  const { clusterValue, server, loaded, invocation } = situation;
  // Before the first master, hosts with any data come first.
  if (clusterValue === undefined) return { data: server.hasKeys ? '1.0' : '0.0', position: '0' };
  // If hosts are equal, the last master has the most.
  const mine = clusterValue.master === invocation.host ? 1 : 0;
  if (hasLostData(situation) || whyOutdated(situation) !== undefined)
    return { data: `0.0.${mine}`, position: '0' };
  const position = `${clusterValue.epoch}.${server.offset}`;
  if (loaded === undefined) return { data: `${server.offset}.${mine}`, position };
  // A server that has had a master since its start comes before those that have not.
  const offset = loaded.isFromAof ? OFFSET_OF_AOF : server.offset;
  const data = `0.${server.hasKeys ? offset : 0}.${mine}`;
  return { data, position: loaded.age > OTHERS_START_WITHIN ? position : data };
}

/**
 * Returns what a master reports to koi-runner: the replicas that keep up, the lags, and the value to store in the
 * cluster if it has changed.
 */
export function masterReports(situation: RedisSituation<Answering>): Reports {
  const { invocation, server, clusterValue, inSync } = situation;
  const followers = followersOf(situation).map(({ name }) => name);
  const others = invocation.members.filter(
    ({ name }) => name !== invocation.host && !followers.includes(name),
  );
  // A host that is still copying the data is known, too.
  const behind = others.filter(
    (member) => hasHadData(clusterValue, member.name) || replicaOf(situation, member) !== undefined,
  );
  // A host that is connected has given its data up.
  const isAway = ({ host }: PassedOver) =>
    behind.some((member) => member.name === host && replicaOf(situation, member) === undefined);
  const value = redisValueText(
    {
      epoch: invocation.epoch,
      isOnDisk: server.hasKeys && (server.writesAof || savesDumps(server)),
      master: invocation.host,
      followers,
      behind: behind.map(({ name }) => name),
      passedOver: [...(clusterValue?.passedOver ?? []), ...unstoredPassedOver(situation)].filter(
        isAway,
      ),
      aloneAt: aloneAtOf(situation),
    },
    invocation.members.map(({ name }) => name),
  );
  const lags = invocation.members.flatMap((member) => {
    const replica = replicaOf(situation, member);
    if (!replica?.isOnline) return [];
    const bytes = server.offset > replica.offset ? server.offset - replica.offset : 0n;
    return [{ host: member.name, unflushed: bytes, unreplayed: bytes }];
  });
  return {
    replicas: { commits: 'off', hosts: followers },
    lags,
    ...(value !== invocation.value && { keep: value }),
    // A replica of the last master connects within a moment.
    asksStatus: others.some(({ name }) => inSync.members.includes(name)),
  };
}

/** Returns a `progress` report while the server loads its data or copies the master's, otherwise an empty object. */
export function progressOf({ server, invocation }: RedisSituation<Answering>): Reports {
  const bytes = server.loading ?? server.copying;
  if (bytes === undefined) return {};
  const source = invocation.master?.name ?? 'its last master';
  const activity =
    server.loading === undefined ? `is copying the data from ${source}` : 'is loading its data';
  return { progress: { activity, bytes, trouble: undefined } };
}

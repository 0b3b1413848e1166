// Whether another host has more data than a server that has just loaded its own from its disk. The leader compares only
// the hosts in sync, but a host that fell behind an hour ago has more than a dump from two hours ago.
import type { Duration } from '@koi/lib/base/time';
import { lastOutcome } from '../../core/facts/call-memory.ts';
import { adminCommand, type Member } from '../../core/facts/invocation.ts';
import { once } from '../../core/rules/rule-moves.ts';
import { hasReached } from './disk-data.ts';
import type { RedisMemory, RedisMove, RedisSituation } from './situation.ts';
import type { Answering, Info } from './snapshot.ts';
import type { Peer } from './step.ts';
import { hasHadData, type PassedOver } from './value.ts';

/** The time that other hosts get to start after an outage, since they may have much more data. */
export const OTHERS_START_WITHIN: Duration = 60_000;

/** A replica that is cut off needs so long to stop following its master. Until then Redis could reconnect, and copy. */
const REPLICAS_NOTICE_WITHIN: Duration = 20_000;

/**
 * - no-more: it has nothing that this server lacks, as far as anything can show that.
 * - more: it has answered, and has more.
 * - awaited: it has not answered, and this server has less than it had when that host fell behind.
 * - unasked: it has not answered. This server may continue, and that host keeps its data if it has more.
 */
type Verdict = 'no-more' | 'more' | 'awaited' | 'unasked';

/** Whether the last master's files have the data of the standbys that fell behind; undefined if unknown. */
function hasCaughtUp({ loaded, clusterValue, invocation }: RedisSituation): boolean | undefined {
  if (loaded?.point === undefined || clusterValue?.aloneAt === undefined) return undefined;
  if (clusterValue.master !== invocation.host) return undefined;
  return hasReached(loaded.point, loaded.isFromAof, clusterValue.aloneAt);
}

/**
 * Whether the last master has restarted with older data than it had when its last standby fell behind. Such a server
 * must not write its old data into new files, which would look up to date at the next start.
 */
export function hasRestartedWithOlderData(situation: RedisSituation): boolean {
  return hasCaughtUp(situation) === false;
}

/**
 * Returns a server's replication offset, or undefined if it has none: after it has loaded a log, or the dump of a
 * master that has had no replica for an hour.
 */
function offsetOf({ offset }: Info): bigint | undefined {
  return offset > 1n ? offset : undefined;
}

/**
 * Whether `master` was the last one, and may have counted its offset anew without `standby`, as Redis does after it has
 * loaded a log. Their offsets then say nothing. But with a log, the master has kept what it had, and that was more.
 */
function mayHaveCountedAnew(situation: RedisSituation, master: string, standby: string): boolean {
  const { loaded, clusterValue, inSync } = situation;
  if (loaded?.point?.aofPosition === undefined || clusterValue?.master !== master) return false;
  // A standby that does not follow leaves the set within seconds. From then on, `hasCaughtUp` compares the two.
  return inSync.members.includes(standby) && clusterValue.behind.includes(standby);
}

/**
 * Returns this server's offset for a comparison with `host`: -1 if any data there are more, and undefined if its own
 * count as complete, as those of a log do. A dump without an offset may be from before the first replica, so 0 is
 * right for it.
 */
function ownOffsetOf(situation: RedisSituation<Answering>, host: string): bigint | undefined {
  const { server, loaded, invocation } = situation;
  if (!server.hasKeys || mayHaveCountedAnew(situation, host, invocation.host)) return -1n;
  if (loaded?.isFromAof || mayHaveCountedAnew(situation, invocation.host, host)) return undefined;
  return server.offset;
}

function peerOf(situation: RedisSituation, host: string): Peer | undefined {
  return lastOutcome(situation, 'ask-peers')?.peers?.get(host);
}

/** Whether the peer's server may be running: only a closed port proves the opposite. */
function mayRun(peer: Peer | undefined): boolean {
  return peer?.kind !== 'silent' || peer.silence !== 'closed';
}

/**
 * Whether the peer has more data than this server. `isCovered`: this server's files reach the point at which the peer
 * fell behind.
 */
function hasMore(
  situation: RedisSituation<Answering>,
  host: string,
  peer: Info,
  isCovered: boolean,
): boolean {
  const { server, clusterValue } = situation;
  // A server that saves nothing still has the dump of its last copy, however old. A demoted master has had no link.
  const isAsLoaded = !peer.isLinked && !peer.wasLinked && !peer.hasUnsavedWrites;
  const isLeftover = !clusterValue?.isOnDisk && isAsLoaded;
  if (!peer.hasKeys || isLeftover) return false;
  if (peer.replicationId === server.replicationId) return peer.offset > server.offset;
  if (isCovered) return false;
  // Offsets continue through failovers.
  const own = ownOffsetOf(situation, host);
  const other = own === -1n ? peer.offset : offsetOf(peer);
  return own === undefined || other === undefined
    ? hasRestartedWithOlderData(situation)
    : other > own;
}

/** F9: whether an earlier attempt to promote in this epoch has found more data on that host. */
function hadMore({ memory: { fuller }, invocation }: RedisSituation, host: string): boolean {
  const isRetry = invocation.action === 'promote' && fuller?.epoch === invocation.epoch;
  return isRetry && fuller.host === host;
}

/** Returns the host with more data that the next attempts to promote have to remember. */
export function fullerHostAfter(situation: RedisSituation): RedisMemory['fuller'] {
  const { server, invocation, memory } = situation;
  if (server.kind !== 'answering' || invocation.action !== 'promote') return memory.fuller;
  const [host] = dataHoldersThatAre({ ...situation, server }, 'more');
  return host === undefined ? memory.fuller : { host, epoch: invocation.epoch };
}

function verdictOn(situation: RedisSituation<Answering>, host: string): Verdict {
  const { invocation, clusterValue, loaded } = situation;
  const peer = peerOf(situation, host);
  // A read replica may have followed the master while that was alone.
  const isReadReplica = invocation.readReplicas.includes(host);
  const isCovered = hasCaughtUp(situation) === true && !isReadReplica;
  if (peer?.kind === 'answering' && peer.loading === undefined)
    return hasMore(situation, host, peer, isCovered) ? 'more' : 'no-more';
  if (isCovered) return 'no-more';
  if (hadMore(situation, host) && (clusterValue?.isOnDisk || mayRun(peer))) return 'awaited';
  // Data that are only in memory end with their server.
  const mayReturn =
    clusterValue?.isOnDisk || (mayRun(peer) && (loaded?.age ?? 0) <= OTHERS_START_WITHIN);
  if (hasRestartedWithOlderData(situation) && mayReturn && !isReadReplica) return 'awaited';
  return ownOffsetOf(situation, host) === undefined ? 'no-more' : 'unasked';
}

/**
 * Returns the other hosts that a restarted server has to ask when it seals or is promoted: those that have had the
 * cluster's data. Until the promotion, the leader compares those in sync.
 */
function dataHoldersOf({
  invocation,
  clusterValue,
  loaded,
  inSync,
}: RedisSituation): readonly Member[] {
  const isPromotion = invocation.action === 'promote';
  if (loaded === undefined || !(isPromotion || invocation.isSealing)) return [];
  return invocation.members.filter(
    ({ name }) =>
      name !== invocation.host &&
      hasHadData(clusterValue, name) &&
      !clusterValue?.passedOver.some(({ host }) => host === name) &&
      (isPromotion || !inSync.members.includes(name)),
  );
}

function dataHoldersThatAre(situation: RedisSituation<Answering>, verdict: Verdict) {
  const names = dataHoldersOf(situation).map(({ name }) => name);
  return names.filter((name) => verdictOn(situation, name) === verdict);
}

/**
 * Returns a move that queries the hosts that may have more data than this server has loaded from its disk. Undefined if
 * there are none to ask, or this call has asked them.
 */
export function askDataHolders(situation: RedisSituation<Answering>): RedisMove | undefined {
  const members = dataHoldersOf(situation);
  return members.length === 0 ? undefined : once(situation, { kind: 'ask-peers', members });
}

/**
 * Returns why this restarted server must not be promoted unless an administrator accepts a loss: another host has newer
 * data, or may have. Undefined if there is no such host, or `askDataHolders` has not asked yet.
 */
export function whyOutdated(situation: RedisSituation<Answering>): string | undefined {
  if (lastOutcome(situation, 'ask-peers') === undefined) return undefined;
  const command = adminCommand(situation.invocation, 'promote --accept-loss');
  // The command needs a vacant role.
  const isElected = situation.invocation.action === 'promote';
  const [fuller] = dataHoldersThatAre(situation, 'more');
  if (fuller !== undefined) {
    const cause = `its server has restarted with older data than ${fuller} has`;
    if (isElected) return cause;
    return `${cause}. To continue with the most data, run ${command}`;
  }
  const [awaited] = dataHoldersThatAre(situation, 'awaited');
  if (isElected)
    return awaited && `its server has restarted, and is waiting for the data from ${awaited}`;
  const remedy = `Bring ${awaited} back, or give up its data by running ${command}`;
  return (
    awaited && `its server has restarted with data from before ${awaited} fell behind. ${remedy}`
  );
}

/**
 * Returns why this restarted server cannot be promoted yet, or undefined. For 20 s after its start, it waits for hosts
 * that have not answered `askDataHolders` and may have more data.
 */
export function whyTooEarly(situation: RedisSituation<Answering>): string | undefined {
  if ((situation.loaded?.age ?? 0) > REPLICAS_NOTICE_WITHIN) return undefined;
  const host = dataHoldersThatAre(situation, 'unasked').find((name) =>
    mayRun(peerOf(situation, name)),
  );
  const time = `${REPLICAS_NOTICE_WITHIN / 1_000} s`;
  return (
    host &&
    `its server has restarted, and is waiting up to ${time} for ${host}, which may have more data`
  );
}

/**
 * Returns the hosts that this host's last promotion has passed over: they did not answer, and may have more data. Empty
 * once the value in the cluster has that promotion's epoch, and so lists them.
 */
export function unstoredPassedOver({
  promotion,
  clusterValue,
}: RedisSituation): readonly PassedOver[] {
  const isUnstored = promotion !== undefined && promotion.epoch > (clusterValue?.epoch ?? 0);
  return isUnstored ? promotion.passedOver : [];
}

/**
 * Returns the hosts that a promotion now would pass over, each with this server's offset: they have not answered, and
 * may return with more data. Hosts that are already recorded are left out.
 */
export function passedOverBy(situation: RedisSituation<Answering>): readonly PassedOver[] {
  const noted = unstoredPassedOver(situation).map(({ host }) => host);
  return dataHoldersThatAre(situation, 'unasked')
    .filter((host) => !noted.includes(host))
    .map((host) => ({ host, offset: ownOffsetOf(situation, host) ?? -1n }));
}

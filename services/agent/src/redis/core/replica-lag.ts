// Judges how many seconds of writes a failover would lose. A replica that falls behind still answers its master.
import type { Duration, Instant } from '@koi/lib/base/time';
import { type Invocation, isMaster } from '../../core/facts/invocation.ts';
import { amountText } from '../../core/synchronous/facts/lag.ts';
import { followersOf, type RedisSituation, replicaOf, type Sample } from './situation.ts';
import type { Answering, RedisSnapshot } from './snapshot.ts';

/** The lag at which the check fails. A replica reports its offset once a second, and the agent observes as often. */
const LAG_MAX: Duration = 5_000;

/**
 * Returns the master's history of offsets with the present one added. It keeps the samples of the last 5 s and one
 * older sample. Empty unless the server answers as a master.
 */
export function samplesOf(
  { server }: RedisSnapshot,
  before: readonly Sample[],
  now: Instant,
): readonly Sample[] {
  if (server.kind !== 'answering' || server.source !== undefined) return [];
  const all = before.filter(({ offset }) => offset <= server.offset);
  const recent = all.slice(
    Math.max(
      0,
      all.findLastIndex(({ at }) => now - at >= LAG_MAX),
    ),
  );
  return recent.at(-1)?.offset === server.offset
    ? recent
    : [...recent, { offset: server.offset, at: now }];
}

/**
 * Whether a standby is online but has not reported its offset yet. Until that first report, the master shows the offset
 * 0.
 */
export function hasUnreportedStandby({ server }: RedisSnapshot, invocation: Invocation): boolean {
  if (server.kind !== 'answering') return false;
  const standbys = invocation.members.filter(({ name }) => !invocation.readReplicas.includes(name));
  return server.replicas.some(
    ({ address, isOnline, offset }) =>
      isOnline && offset === 0n && standbys.some((one) => one.address === address),
  );
}

/**
 * Returns the result of the check `replicas-keep-up`, or undefined if this server is not the master. It fails if even
 * the best connected standby is more than 5 s behind. The replica with the most data takes over, so one that keeps up
 * is enough.
 */
export function lagResult(situation: RedisSituation<Answering>) {
  const { server, memory, now } = situation;
  if (!isMaster(situation) || server.source !== undefined) return undefined;
  const [best] = followersOf(situation)
    .map((member) => ({ name: member.name, offset: replicaOf(situation, member)?.offset ?? 0n }))
    .toSorted((one, other) => Number(other.offset - one.offset));
  const due = memory.samples.findLast(({ at }) => now - at >= LAG_MAX)?.offset ?? 0n;
  const awaitsReport = best?.offset === 0n && now - (memory.unreportedSince ?? now) < LAG_MAX;
  if (best === undefined || awaitsReport || best.offset >= due) return { failure: undefined };
  const lag = amountText({ unit: 'bytes', count: server.offset - best.offset });
  const loss = `a failover would lose more than ${LAG_MAX / 1_000} s of writes, because ${best.name} is ${lag} behind`;
  return { failure: `${loss}. Reduce the write load, or give the replicas a faster network link` };
}

// Everything that a rule for Redis may look at, the form of such a rule, and the questions that several of them ask.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { CallFacts, CallMemory } from '../../core/facts/call-memory.ts';
import type { InSync, Master, Member } from '../../core/facts/invocation.ts';
import type { Move } from '../../core/facts/move.ts';
import { waitUpTo } from '../../core/rules/rule-moves.ts';
import { ofServer, type Rule } from '../../core/rules/rule-table.ts';
import type { Answering, RedisServer, RedisSnapshot, Replica, Unanswered } from './snapshot.ts';
import type { RedisOutcome, RedisStep } from './step.ts';
import type { RedisValue } from './value.ts';

/** A replica that has answered its master within so many seconds keeps up. */
const LAG_MAX = 3;

/** A value of the server, and when it was first seen. */
export interface SteadyValue {
  readonly value: bigint;
  readonly since: Instant;
}

/** An offset of the master, and when it was first seen. */
export interface Sample {
  readonly offset: bigint;
  readonly at: Instant;
}

export interface RedisMemory extends CallMemory<RedisOutcome> {
  /** When the server's present silence was first seen. */
  readonly silentSince: Instant | undefined;
  /** When koi has last made it save. */
  readonly savedAt: Instant | undefined;
  /** How its keys have last differed from those of its master. */
  readonly keyDifference: string | undefined;
  /** Its count of failed writes when it last had no link. */
  readonly failedBeforeLink: bigint;
  /** Its count of writes and reads. */
  readonly keyAccesses: SteadyValue | undefined;
  /** A linked replica's offset, while it has unapplied writes and a blocked client, as during a pause. */
  readonly stuckOffset: SteadyValue | undefined;
  /** The master's offsets of the last seconds. */
  readonly samples: readonly Sample[];
  /** Since when this master shows the offset 0 for a standby that has its copy. */
  readonly unreportedSince: Instant | undefined;
  /** The host that had more data at the last attempt to promote, with that epoch. */
  readonly fuller: { readonly host: string; readonly epoch: number } | undefined;
  /** The replicas that were too slow in the last `before-demote`. */
  readonly laggards: { readonly hosts: readonly string[]; readonly at: Instant } | undefined;
}

export interface RedisSituation<Kind extends RedisServer = RedisServer>
  extends RedisSnapshot,
    CallFacts<RedisMemory> {
  readonly server: Kind;
  /** Undefined if there has been no master yet. */
  readonly clusterValue: RedisValue | undefined;
  /** Empty while the leader keeps no set. */
  readonly inSync: InSync;
}

export type RedisMove = Move<RedisStep>;

export type RedisRule<Kind extends RedisServer = RedisServer> = Rule<
  RedisSituation<Kind>,
  RedisStep
>;

/** Wraps rules so that they apply only while the server answers. */
export function ofAnswering(rules: readonly RedisRule<Answering>[]): readonly RedisRule[] {
  return ofServer('answering', rules);
}

/** Wraps rules so that they apply only while the server runs but does not answer. */
export function ofSilent(rules: readonly RedisRule<Unanswered>[]): readonly RedisRule[] {
  return ofServer('silent', rules);
}

/**
 * Whether the administrator lets this host discard its data for the master's: the setting `accept-loss` names the epoch
 * of the stored value. That allows no takeover, so a line that is forgotten in the file does no harm.
 */
export function acceptsLoss({ clusterValue, invocation }: RedisSituation): boolean {
  return clusterValue !== undefined && invocation.acceptedLoss === clusterValue.epoch;
}

/** Whether this host lacks the cluster's data: it is empty after its start, or has copied a foreign server. */
export function hasLostData({
  loaded,
  clusterValue,
  server,
  hasForeignData,
}: RedisSituation<Answering>): boolean {
  return (
    hasForeignData || (loaded !== undefined && clusterValue?.isOnDisk === true && !server.hasKeys)
  );
}

/** Whether another host is in sync. */
export function hasOtherInSync({ inSync, invocation }: RedisSituation): boolean {
  return inSync.members.some((host) => host !== invocation.host);
}

/**
 * Returns the master that this host should follow. Undefined if no other host is master, or koi is already choosing the
 * next one.
 */
export function masterToFollow({ invocation }: RedisSituation): Master | undefined {
  return invocation.isSealing ? undefined : invocation.master;
}

/** Whether the server refuses koi, but may serve others. */
export function refusesKoi({ server }: RedisSituation): boolean {
  return server.kind === 'silent' && ['denied', 'full', 'error'].includes(server.silence);
}

/** Returns for how long the server has not answered, or 0 if it is not silent. */
export function silentFor({ memory, now }: RedisSituation): Duration {
  return now - (memory.silentSince ?? now);
}

/**
 * Returns a move that waits a moment, or undefined once the server has been silent for `limit`. The limit counts from
 * the start of the silence, so no later call waits for it again (T6).
 */
export function waitWhileSilent(situation: RedisSituation, limit: Duration): RedisMove | undefined {
  return waitUpTo({ elapsed: silentFor(situation) }, limit);
}

/** Whether the server is configured to save RDB dumps. Also true if its settings cannot be read. */
export function savesDumps({ config }: Answering): boolean {
  return config?.get('save') !== '';
}

/** Returns the member's entry in this server's list of connected replicas, or undefined if it is not connected. */
export function replicaOf(
  { server, settings }: RedisSituation<Answering>,
  member: Member,
): Replica | undefined {
  return server.replicas.find(
    ({ address, port }) => address === member.address && port === settings.port,
  );
}

/**
 * Returns the members whose servers replicate from this one and have answered it within 3 s. Read replicas are left
 * out: nothing waits for them.
 */
export function followersOf(situation: RedisSituation<Answering>): readonly Member[] {
  const { members, readReplicas } = situation.invocation;
  return members.filter((member) => {
    if (readReplicas.includes(member.name)) return false;
    const replica = replicaOf(situation, member);
    return replica !== undefined && keepsUp(replica);
  });
}

/** Whether a replica has finished its initial copy, and has answered its master within the last 3 s. */
export function keepsUp({ isOnline, lag }: Replica): boolean {
  return isOnline && lag <= LAG_MAX;
}

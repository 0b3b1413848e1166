// Tracks from one observation to the next whether a primary's standbys work, and whether a standby follows.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration } from '@koi/lib/base/time';
import type { CommonMemory, FollowerMemory, FollowingMemory } from '../facts/agent-memory.ts';
import { lastOutcome, type Situation } from '../facts/agent-situation.ts';
import { type Amount, lagOf } from '../facts/lag.ts';
import type { Follower, Primary, Standby } from '../facts/snapshot.ts';
import { areSynchronousStandbysInForce } from './synchronous-standbys.ts';
import { measureReplay } from './takeover-estimate.ts';

/** A standby that lacks a part of the log, and gets no further for so long, does not work. */
const STALL_MAX: Duration = 5_000;

/** A connection that has lasted so long was not refused or given up at once. */
const CONNECTION_MIN: Duration = 200;

/**
 * The lag up to which a standby may join at once. Commits then wait until it catches up, and any link carries this much
 * in a moment.
 */
const SMALL_LAG: Amount<'bytes'> = { unit: 'bytes', count: 64n * 1024n };

/** A standby with a larger lag may join only if it receives the log within this time. */
const JOINING_DELAY_MAX: Duration = 2_000;

/**
 * Returns for how long the standby `host` has lacked a given part of the primary's log, or 0 if it lacks nothing.
 * Commits that wait for this standby wait at least as long.
 */
export function delayOf({ memory, now }: Situation, host: string): Duration {
  return now - (memory.followers.get(host)?.awaited?.since ?? now);
}

/**
 * Returns the names of the standbys that commits may wait for: those in sync that still make progress, however far
 * behind (A8), and, if the set has room, those that keep up well enough to join. Read replicas are left out, and so are
 * standbys that are paused or cut off.
 */
export function workingStandbys(situation: Situation<Primary>): readonly string[] {
  const { invocation, server, memory, inSync, now, dbms } = situation;
  const isListed = (host: string) => inSync.members.includes(host) || inSync.next.includes(host);
  const working = server.followers.filter(({ host, isPaused, isCutOff }) => {
    if (isCutOff || invocation.readReplicas.includes(host)) return false;
    const { owesSince, mayJoin = false } = memory.followers.get(host) ?? {};
    // A standby whose replay is paused has everything on disk, but could not become the primary.
    if (isPaused || (owesSince !== undefined && now - owesSince >= STALL_MAX)) return false;
    return isListed(host) || mayJoin;
  });
  const hosts = working.map(({ host }) => host);
  const room = dbms.inSyncMax - Math.max(1, new Set([...inSync.members, ...inSync.next]).size);
  // The leader adds one host at a time, and may pass over a passive one (D10). So it has to know all that could join.
  return room > 0 ? hosts : hosts.filter(isListed);
}

/** Whether enough of the proposed hosts have everything that was confirmed before commits waited for them (D2). */
export function hasCaughtUp({ server, memory, inSync }: Situation<Primary>): boolean {
  const { barrier } = memory;
  if (barrier === undefined) return false;
  const there = server.followers.filter(({ host, flushed, isStreaming }) => {
    return isStreaming && flushed >= barrier.offset && inSync.next.includes(host);
  });
  return there.length >= Math.floor(inSync.next.length / 2);
}

/** Whether the standby receives the log over a connection that has lasted for at least `least`. */
export function isFollowing({ memory, now }: Situation, least = CONNECTION_MIN): boolean {
  const { following } = memory;
  return following?.isReceiving === true && now - following.connectionSince >= least;
}

/** Returns the agent's memory, updated with the replication progress that the latest snapshot shows. */
export function rememberProgress(situation: Situation): CommonMemory {
  const { server, memory } = situation;
  const withoutPrimary = {
    followers: new Map(),
    barrier: undefined,
    written: undefined,
  };
  switch (server.kind) {
    case 'primary':
      return rememberPrimary({ ...situation, server });
    case 'standby':
      return {
        ...memory,
        ...withoutPrimary,
        following: followingOf({ ...situation, server }),
        replay: measureReplay({ ...situation, server }),
        ...(lastOutcome(situation, 'compare')?.finding === 'follows' && {
          compared: server.lineage,
        }),
      };
    case 'silent':
      return { ...memory, barrier: undefined };
    case 'stopped':
      return { ...memory, ...withoutPrimary, following: undefined, replay: undefined };
  }
}

/**
 * Whether a standby receives the log quickly enough to join the in-sync set. Once true, this stays so until the standby
 * is too late with a part of the log. Otherwise a standby that remains outside the set, such as a passive one, would
 * come and go with each burst of writes, and the runner would report every change.
 */
function keepsUp({ server, memory, now }: Situation<Primary>, follower: Follower): boolean {
  if (lagOf(server, follower).unflushed.count <= SMALL_LAG.count) return true;
  const { awaited, mayJoin = false } = memory.followers.get(follower.host) ?? {};
  if (awaited === undefined) return mayJoin;
  const isInTime = now - awaited.since <= JOINING_DELAY_MAX;
  return follower.flushed >= awaited.offset ? mayJoin || isInTime : mayJoin && isInTime;
}

function rememberFollower(situation: Situation<Primary>, follower: Follower): FollowerMemory {
  const { server, memory, now } = situation;
  const { host, flushed, bytes, isStreaming } = follower;
  const { offset } = server.position;
  const before = memory.followers.get(host);
  const mayJoin = isStreaming && keepsUp(situation, follower);
  // A large transaction takes a while to arrive.
  const reached = bytes?.received ?? flushed;
  // A primary that cannot write has nothing to send, which is no fault of its standbys.
  if (flushed >= offset || server.isLogStuck)
    return { reached, owesSince: undefined, awaited: undefined, mayJoin };
  const owesSince = (before?.reached === reached ? before.owesSince : undefined) ?? now;
  const isStillAwaited = before?.awaited !== undefined && flushed < before.awaited.offset;
  const awaited = isStillAwaited ? before.awaited : { offset, since: now };
  return { reached, owesSince, awaited, mayJoin };
}

function rememberPrimary(situation: Situation<Primary>): CommonMemory {
  const { server, memory, inSync, now } = situation;
  const { offset } = server.position;
  const followers = new Map(
    server.followers.map((follower) => [follower.host, rememberFollower(situation, follower)]),
  );
  const hosts = `${inSync.commits}: ${inSync.members.join(' ')}, then ${inSync.next.join(' ')}`;
  const barrier = memory.barrier?.hosts === hosts ? memory.barrier : { hosts, offset };
  return {
    ...memory,
    following: undefined,
    replay: undefined,
    followers,
    barrier: areSynchronousStandbysInForce(situation) ? barrier : undefined,
    written: memory.written?.offset === offset ? memory.written : { offset, since: now },
  };
}

/** Returns the standby's updated memory of its connection and progress. It starts afresh when the source changes. */
function followingOf({ server, source, memory, now }: Situation<Standby>): FollowingMemory {
  const { isReceiving, connection, replayed } = server;
  const before = deepEqual(memory.following?.source, source) ? memory.following : undefined;
  const isSame = before?.isReceiving === isReceiving && before.connection === connection;
  const connectionSince = isSame ? before.connectionSince : now;
  const follows = isReceiving && (before === undefined || now - connectionSince >= CONNECTION_MIN);
  const isStuck =
    follows &&
    !server.isDelaying &&
    before?.replayed === replayed &&
    replayed < server.position.offset;
  const isStill = !follows && before?.replayed === replayed;
  return {
    source,
    earlierSource:
      (before ? undefined : memory.following?.source) ?? memory.following?.earlierSource,
    toldAt: before === undefined ? memory.following && now : before.toldAt,
    isReceiving,
    connection,
    connectionSince,
    followedAt: follows ? now : before?.followedAt,
    replayed,
    stuckSince: isStuck ? (before.stuckSince ?? now) : undefined,
    progressedAt: isStill ? before.progressedAt : now,
  };
}

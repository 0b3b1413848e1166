// The status of a standby: it seals or follows, and is ready only if it could be promoted now.
import type { Duration } from '@koi/lib/base/time';
import { type Check, checkOf } from '../../facts/check.ts';
import type { Master } from '../../facts/invocation.ts';
import type { AnyStep, Move, Reports } from '../../facts/move.ts';
import { type Position, positionText } from '../../facts/position.ts';
import { isBarredFromPromotion, isReadReplica } from '../../rules/read-replica.ts';
import { end, once, waitUpTo } from '../../rules/rule-moves.ts';
import type { Rule } from '../../rules/rule-table.ts';
import { listedReplicas } from '../../stored/stored-value.ts';
import {
  acceptsLoss,
  awaitsComparison,
  awaitsRewind,
  isChangedByHand,
  isHeldBack,
  lastOutcome,
  type Situation,
} from '../facts/agent-situation.ts';
import type { Standby } from '../facts/snapshot.ts';
import type { CommonStep } from '../facts/step.ts';
import { type CommonMove, type CommonRule, stopStep } from './agent-rule.ts';
import {
  compareReplayed,
  knowsResumedPrimary,
  markAsDiverged,
  markForRepair,
  undecidedMaster,
  waitForReplay,
} from './follow-rules.ts';
import { diskHangsSince, IDLE_STATUS_INTERVAL } from './readiness.ts';
import { isFollowing } from './replication-progress.ts';
import { areSynchronousStandbysInForce, setSynchronousStandbys } from './synchronous-standbys.ts';
import { estimateTakeover, isFarBehind } from './takeover-estimate.ts';

/** A standby connects to a new source within this time if nothing is wrong. */
const CONNECT_MAX: Duration = 700;

/** A standby connects again within this time if nothing is wrong. */
const RECONNECT_MAX: Duration = 3_000;

/**
 * The age at which a connection proves that the standby can follow. A master that lacks the log has closed it by then.
 */
export const PROVED_AFTER: Duration = 2_000;

const PAUSED = 'replay is paused, so this host cannot take over';

/** The master, if this server should follow it and has not done so lately. */
function lostMaster(situation: Situation<Standby>): Master | undefined {
  const { invocation, memory, now } = situation;
  // A server may connect again only when it has replayed what it has.
  if (isHeldBack(situation)) return undefined;
  const followedAt = memory.following?.followedAt;
  const hasFollowed = followedAt !== undefined && now - followedAt < RECONNECT_MAX;
  return invocation.isSealing || hasFollowed ? undefined : invocation.master;
}

/**
 * Returns the position up to which the data are koi's, or undefined if it is unknown. For data that were changed by
 * hand, it is known only if they forked from koi's history.
 */
function trustedPosition(situation: Situation<Standby>): Position | undefined {
  const { server, data, clusterIdentity, inSync, invocation } = situation;
  if (awaitsComparison(situation)) return undefined;
  // With `off`, a server seals even if it may have lost commits. It reports history 0, so that koi prefers the others.
  const mayLack = inSync.commits === 'off' && server.mayLackFrom !== undefined;
  if (invocation.isSealing && mayLack && !isChangedByHand(situation))
    return { ...server.position, history: 0 };
  if (!isChangedByHand(situation)) return server.position;
  // After an accepted loss koi waits for this host alone. Without one, D9 notices that it has less than before.
  if (inSync.members.every((host) => host === invocation.host)) return data.fork ?? server.position;
  return data.fork?.history === clusterIdentity?.history ? data.fork : undefined;
}

/**
 * Returns why this standby does not follow a master that works, or undefined. A dead master gives undefined, since the
 * standby can still take over.
 */
function whyLost(situation: Situation<Standby>): string | undefined {
  const master = lostMaster(situation);
  const { finding, detail } = lastOutcome(situation, 'compare') ?? {};
  if (master === undefined || finding === undefined || finding === 'early' || finding === 'silent')
    return undefined;
  if (finding === 'refused') return `cannot replicate from ${master.name}: ${detail}`;
  if (situation.server.isReceiving) return undefined;
  return `not replicating from ${master.name}: ${detail ?? `see ${situation.log} for the reason`}`;
}

/**
 * Returns what a standby's status reports to koi-runner: its log positions (the final one only once it is sealed), the
 * settings that need a restart, and when the next status is due.
 */
export function reportsOf(situation: Situation<Standby>): Reports {
  const { server, invocation, data, incarnation } = situation;
  const trusted = trustedPosition(situation);
  const isSealed = invocation.isSealing && server.isSealed;
  const follows =
    isFollowing(situation) && invocation.master !== undefined && !undecidedMaster(situation);
  const isSteady = follows && !invocation.isSealing && data.mark.state === 'good';
  return {
    data: positionText(trusted ?? data.fork ?? server.position),
    ...(incarnation && { incarnation }),
    pending: server.pending,
    acceptsLoss: acceptsLoss(situation) && !isReadReplica(invocation),
    ...(isSealed && trusted && { position: positionText(trusted) }),
    ...(isSealed && listedReplicas(invocation)),
    // The last record that it has received may be incomplete, and is gone after a restart.
    ...(isSteady && {
      durable: positionText({ ...server.position, offset: server.replayed }),
      rest: IDLE_STATUS_INTERVAL,
    }),
    asksStatus:
      (invocation.isSealing && !server.isSealed && !isHeldBack(situation)) ||
      lastOutcome(situation, 'compare')?.finding === 'early',
  };
}

/** Returns a read replica's check `follows`. Undefined while nothing is known, as during a change of the master. */
function followingOfReplica(situation: Situation<Standby>): Check | undefined {
  const { server, invocation, dbms, now } = situation;
  if (isFollowing(situation)) return checkOf('follows', 'failed', undefined, now);
  if (invocation.master === undefined || invocation.isSealing) return undefined;
  if (isHeldBack(situation) && !server.isReceiving) {
    const remedy = `Until then, the primary must retain all newer changes: see ${dbms.keepingSetting}`;
    const text = `this replica will receive nothing more until it has replayed what it already has. ${remedy}`;
    return checkOf('follows', 'warning', text, now);
  }
  // Unlike a standby, it has no takeover to stay ready for, and its readers would get ever older data.
  const master = lostMaster(situation);
  const { finding, detail } = lastOutcome(situation, 'compare') ?? {};
  const isSilent = master !== undefined && finding === 'silent';
  const lost = isSilent ? `${master.name} is not responding: ${detail}` : whyLost(situation);
  return lost === undefined ? undefined : checkOf('follows', 'failed', lost, now);
}

/**
 * Returns a move that marks the data as outdated or broken, so that they are copied again; undefined if this call has
 * done so. It is the last resort of a standby whose master has removed the log that it needs next.
 */
export function copyForRemovedLog(situation: Situation, master: Master): CommonMove | undefined {
  const { logName, keepingSetting, keepsOutdated } = situation.dbms;
  const why =
    `this server needs ${logName} that ${master.name} has already removed. ` +
    `To prevent this in future, raise ${keepingSetting}`;
  if (!keepsOutdated || isChangedByHand(situation)) return markForRepair(situation, 'broken', why);
  // If the master is lost during the copy, these may be the only data.
  return once(situation, { kind: 'mark', mark: { state: 'outdated', role: 'standby' } }, why);
}

/** For how long the standby has neither followed nor replayed anything. */
export function stillFor({ memory, now }: Situation): Duration {
  return now - (memory.following?.progressedAt ?? now);
}

/**
 * Whether queries that delay the connection to the master must be ended. After a suspended primary has resumed, that is
 * so only if commits wait for this standby.
 */
function mustConnectNow(situation: Situation<Standby>): boolean {
  const { invocation, inSync, server } = situation;
  if (isReadReplica(invocation)) return false;
  if (!knowsResumedPrimary(situation)) return true;
  const isAwaited = inSync.commits === 'strict' && inSync.members.includes(invocation.host);
  return isAwaited && !server.isReceiving;
}

/**
 * Returns the rule that asks the master why this standby has not followed it for 3 s, and marks diverged data for a
 * repair. `whenLogIsRemoved` supplies the move if the master no longer has the log that the standby needs.
 */
export function findOutWhyLost<Own extends Situation<Standby>, Step extends AnyStep>(
  whenLogIsRemoved: (situation: Own, master: Master) => Move<Step> | undefined,
): Rule<Own, CommonStep | Step> {
  return {
    name: 'find-out-why-it-does-not-follow',
    about:
      'If it has not followed for 3 s, koi asks the master whether its data have diverged or their log is gone.',
    move: (situation) => {
      const { server, memory } = situation;
      const master = lostMaster(situation);
      if (master === undefined || isChangedByHand(situation)) return undefined;
      const { finding, detail } = lastOutcome(situation, 'compare') ?? {};
      if (finding === undefined) return once(situation, compareReplayed(situation));
      if (finding === 'diverged') return markAsDiverged(situation, master, detail);
      const isNewSource = finding === 'follows' && memory.following?.followedAt === undefined;
      if (isNewSource && mustConnectNow(situation) && server.replayed < server.position.offset)
        return once(situation, { kind: 'unblock-replay' });
      // Without a connection, it may still replay the log that it has.
      const isStuck =
        finding === 'removed' && !server.isPaused && stillFor(situation) >= RECONNECT_MAX;
      return isStuck ? whenLogIsRemoved(situation, master) : undefined;
    },
  };
}

/** A connection to the master proves too little: in maintenance, somebody may have given the server other data. */
export const COMPARE_AGAIN: CommonRule<Standby> = {
  name: 'compare-again',
  about:
    'A standby that follows is compared again after any restart, and if it has changes of a new writer.',
  move: (situation) => {
    const { server, memory, invocation } = situation;
    const { master, isSealing } = invocation;
    if (master === undefined || isSealing || isChangedByHand(situation)) return undefined;
    const isDue = server.lineage !== memory.compared || server.isInDoubt;
    if (!server.isReceiving || !isDue) return undefined;
    const outcome = lastOutcome(situation, 'compare');
    if (outcome === undefined) return once(situation, compareReplayed(situation));
    return outcome.finding === 'diverged'
      ? markAsDiverged(situation, master, outcome.detail)
      : undefined;
  },
};

export const COUNT_THE_COPY: CommonRule<Standby> = {
  name: 'count-the-copy-as-good',
  about: 'Once a new copy has followed for 2 s, koi forgets the copies that have not helped.',
  move: (situation) =>
    situation.hasUnprovedCopy && isFollowing(situation, PROVED_AFTER)
      ? once(situation, { kind: 'forget-copies' })
      : undefined,
};

/**
 * Resumes a paused replay for a takeover (T2). If a third host is in sync, it can fetch the commits and take over, so
 * the pause stays.
 */
export const END_A_PAUSE: CommonRule<Standby> = {
  name: 'end-a-pause-that-stops-the-takeover',
  about: 'If no other host can take over, koi resumes a replay that somebody has paused.',
  move: (situation) => {
    const { invocation, server, inSync } = situation;
    const isNeeded = inSync.members.length === 2 && inSync.members.includes(invocation.host);
    if (!invocation.isSealing || !server.isPaused || !isNeeded) return undefined;
    if (isReadReplica(invocation)) return undefined;
    const why = 'resuming the manually paused replay, because no other host can take over';
    return once(situation, { kind: 'unblock-replay', endsPause: true }, why);
  },
};

/** The rules that apply while the leader asks to seal (D3). */
export const SEALING_RULES: readonly CommonRule<Standby>[] = [
  {
    name: 'seal',
    about: 'If the leader asks to seal, koi waits up to a second until the position is final.',
    move: (situation) => {
      return situation.invocation.isSealing && !situation.server.isSealed
        ? waitForReplay(situation, 1_000)
        : undefined;
    },
  },
  {
    // The standby is not promoted before it has replayed most of its backlog, so the promotion would never end the
    // queries.
    name: 'unblock-a-long-replay',
    about: 'If it seals with much to replay, koi ends the queries that hold that up.',
    move: (situation) => {
      const { invocation, server } = situation;
      const isDue = invocation.isSealing && !isReadReplica(invocation) && !server.isPaused;
      return isDue && isFarBehind(situation)
        ? once(situation, { kind: 'unblock-replay' })
        : undefined;
    },
  },
];

export const REWIND_CHANGES_BY_HAND: CommonRule<Standby> = {
  name: 'rewind-changes-by-hand',
  about:
    'If the data were changed by hand and the master accepts writes, the server is stopped for a repair.',
  move: (situation) => {
    const { master, isSealing } = situation.invocation;
    if (!isChangedByHand(situation) || master === undefined || isSealing) return undefined;
    const finding = lastOutcome(situation, 'ask-master')?.finding;
    if (finding === undefined) return once(situation, { kind: 'ask-master' });
    return finding === 'follows' ? once(situation, stopStep(situation)) : undefined;
  },
};

/** `master-changed` may have set the source only a moment ago, so a missing connection does not fail a check yet. */
export const WAIT_FOR_THE_CONNECTION: CommonRule<Standby> = {
  name: 'wait-for-the-connection',
  about: 'koi waits a moment for the connection to a new source.',
  move: (situation) => {
    const { source, server, memory, now } = situation;
    const toldAt = memory.following?.toldAt;
    const isNew = toldAt !== undefined && now - toldAt < CONNECT_MAX;
    if (!isNew || source === undefined || server.isReceiving) return undefined;
    return knowsResumedPrimary(situation)
      ? waitUpTo(situation, CONNECT_MAX)
      : waitForReplay(situation, CONNECT_MAX);
  },
};

/** The last rules of a standby's status. */
export const STAND_BY_RULES: readonly CommonRule<Standby>[] = [
  {
    name: 'record-the-role',
    about:
      'The mark gets the role of a standby. Repaired data count as good once they follow the master.',
    move: (situation) => {
      const { state, role } = situation.data.mark;
      if (situation.invocation.isPromoted || isChangedByHand(situation)) return undefined;
      const isProved = isFollowing(situation) && situation.source?.epoch !== undefined;
      const isDue = state === 'good' ? role !== 'standby' : isProved && state !== 'broken';
      return isDue
        ? once(situation, { kind: 'mark', mark: { state: 'good', role: 'standby' } })
        : undefined;
    },
  },
  {
    // A promotion needs this setting, and clients would have to wait while it is made.
    name: 'set-the-confirmers-in-advance',
    about: 'koi sets the hosts for which commits would wait after a promotion.',
    move: (situation) => {
      if (isReadReplica(situation.invocation) || areSynchronousStandbysInForce(situation))
        return undefined;
      const timeout = situation.invocation.isSealing ? 300 : 1_000;
      return setSynchronousStandbys(situation, timeout);
    },
  },
  {
    // D10: it is never ready to be promoted, so the leader does not choose it.
    name: 'only-follow',
    about: 'A read replica reports whether it follows, and never that it can take over.',
    move: (situation) => {
      if (!isReadReplica(situation.invocation)) return undefined;
      const check = followingOfReplica(situation);
      const say = check?.result === 'passed' ? undefined : check?.text;
      return end('live', say, { ...reportsOf(situation), checks: check ? [check] : [] });
    },
  },
  {
    name: 'stand-by',
    about: 'Otherwise it reports its position, and whether it can take over.',
    move: (situation) => {
      const { server, invocation, now } = situation;
      const reports = reportsOf(situation);
      const lost = whyLost(situation);
      const check = checkOf('follows', 'failed', lost, now);
      if (lost !== undefined) return end('live', lost, { ...reports, checks: [check] });
      if (server.isPaused) return end('live', PAUSED, reports);
      const isReady =
        !awaitsComparison(situation) &&
        !awaitsRewind(situation) &&
        !isFarBehind(situation) &&
        diskHangsSince(situation) === undefined;
      const checks = isFollowing(situation) ? [check] : [];
      const mayRise = isReady && !isBarredFromPromotion(invocation);
      const takeover = estimateTakeover(situation);
      return end(mayRise ? 'standby' : 'live', undefined, { ...reports, checks, takeover });
    },
  },
];

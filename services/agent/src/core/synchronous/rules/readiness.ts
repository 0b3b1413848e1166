// READY is a list of checks that have passed lately (A4). These are the common ones. Each says what is wrong
// and what helps.
import type { Duration, Instant } from '@koi/lib/base/time';
import { type Check, checkOf } from '../../facts/check.ts';
import { adminCommand, isMaster } from '../../facts/invocation.ts';
import {
  type CheckRule,
  clientResult,
  evaluateChecks,
  isFull,
  loginResult,
  probeResultOf,
} from '../../rules/check-table.ts';
import { roomChecks } from '../../rules/disk-room.ts';
import { isReadReplica } from '../../rules/read-replica.ts';
import {
  awaitedSource,
  awaitsComparison,
  isChangedByHand,
  lastOutcome,
  outcomesOf,
  type Situation,
} from '../facts/agent-situation.ts';
import { amountText, lagOf } from '../facts/lag.ts';
import { delayOf } from './replication-progress.ts';
import { areSynchronousStandbysInForce } from './synchronous-standbys.ts';
import { isFarBehind, replayWork } from './takeover-estimate.ts';

/**
 * The time between two statuses while nothing changes. The agent observes the server each second, and asks for a status
 * if something changes.
 */
export const IDLE_STATUS_INTERVAL: Duration = 5_000;

/**
 * How long a replay may stand still before a check reports it. By default the server itself ends a blocking query after
 * half this time.
 */
const REPLAY_STILL_MAX: Duration = 60_000;

/**
 * How long a replay may stand still if a takeover has to wait for it without a limit. A shorter statement probably ends
 * while the lease runs out, and READY's time includes it.
 */
const AWAITED_REPLAY_STILL_MAX: Duration = 2_900;

/** Commits that wait so long for the standbys have stalled. */
const COMMIT_DELAY_MAX: Duration = 4_000;

/**
 * Returns since when test writes to the disk have hung or failed with a device error, or undefined if they do neither.
 */
export function diskHangsSince({ probes }: Situation): Instant | undefined {
  const failure = probes.disk?.failure;
  return failure?.kind === 'silent' ? failure.since : undefined;
}

/** Returns for how long the primary's log has not grown. A server whose log grows still serves some clients. */
export function idleFor({ memory, now }: Situation): Duration {
  return now - (memory.written?.since ?? now);
}

function answers({ server }: Situation): boolean {
  return server.kind === 'primary' || server.kind === 'standby';
}

export const CHECKS: readonly CheckRule<Situation>[] = [
  {
    name: 'answers',
    prevents: 'serving',
    result: ({ server, log }) => {
      if (server.kind === 'stopped') return undefined;
      if (server.kind !== 'silent') return { failure: undefined };
      if (server.isStarting) return { failure: 'the server is starting', untried: true };
      const advice = server.advice === undefined ? '' : `. ${server.advice}`;
      return { failure: `the server is not responding to koi: ${server.why}. See ${log}${advice}` };
    },
  },
  {
    name: 'accepts-clients',
    prevents: 'serving',
    isWarning: (situation) =>
      isFull(situation) &&
      (situation.invocation.isPromoted || situation.dbms.promotionEndsSessions === true),
    result: (situation) =>
      answers(situation) ? clientResult(situation.probes, situation.now) : undefined,
  },
  {
    name: 'disk-takes-writes',
    prevents: 'serving',
    result: ({ server, probes, data, now }) => {
      if (server.kind === 'stopped') return undefined;
      return probeResultOf(
        probes.disk,
        now,
        (why) => `cannot write to the disk that holds ${data.directory}: ${why}`,
      );
    },
  },
  {
    name: 'logs-in-to-peers',
    result: (situation) => (answers(situation) ? loginResult(situation) : undefined),
  },
  {
    name: 'commits-wait',
    result: (situation) => {
      const { server } = situation;
      if (server.kind !== 'primary' && server.kind !== 'standby') return undefined;
      if (areSynchronousStandbysInForce({ ...situation, server })) return { failure: undefined };
      const why = lastOutcome(situation, 'set-confirmers')?.failure;
      return why === undefined
        ? undefined
        : { failure: `koi cannot make commits wait for standbys: ${why}` };
    },
  },
  {
    name: 'commits-flow',
    prevents: 'serving',
    result: (situation) => {
      const { server } = situation;
      if (server.kind !== 'primary' || !isMaster(situation)) return undefined;
      const { needed = 0, hosts = [] } = server.synchronousStandbys ?? {};
      const awaited = server.followers.filter(({ host }) => hosts.includes(host));
      // With the other policies the hosts in sync change within seconds.
      if (situation.invocation.commits === 'strict' && awaited.length < needed)
        return {
          failure:
            'commits are waiting for a standby, because synchronous is set to strict. Bring a standby back',
        };
      if (server.isLogStuck && idleFor(situation) >= COMMIT_DELAY_MAX)
        return {
          failure:
            "commits are waiting for this host's own disk. If that was full, the server tries again within a minute",
          // A large transaction looks the same. Other checks fail if the disk is full or hangs.
          isWarning: true,
        };
      const slow = awaited.filter(({ host }) => delayOf(situation, host) >= COMMIT_DELAY_MAX);
      const [first] = slow;
      if (first === undefined || awaited.length - slow.length >= needed)
        return { failure: undefined };
      const time = `${Math.floor(delayOf(situation, first.host) / 1_000)} s`;
      const lag = amountText(lagOf(server, first).unflushed);
      const remedy =
        'Its network link or disk is too slow for the writes, a copy is saturating the link, or the host is stalling';
      const failure = `commits have waited ${time} for ${first.host}, which is ${lag} behind. ${remedy}`;
      return { failure };
    },
  },
  {
    // Commits wait for one more confirmation meanwhile, so a takeover loses none.
    name: 'only-own-standbys',
    isWarning: true,
    result: (situation) => {
      const { server } = situation;
      if (server.kind !== 'primary' || !isMaster(situation)) return undefined;
      const [host] = server.impostors;
      const remedy = 'Give that client a different name. Until then, commits may wait for it too';
      return {
        failure:
          host && `a replication client outside the cluster is using the name ${host}. ${remedy}`,
      };
    },
  },
  {
    name: 'replays',
    result: ({ server, memory, now, dbms, invocation, log }) => {
      // The state of a read replica shows a pause, and its lag a replay that stands still.
      if (server.kind !== 'standby' || isReadReplica(invocation)) return undefined;
      if (server.isPaused) return { failure: 'replay has been paused manually. Resume it' };
      const stillFor = now - (memory.following?.stuckSince ?? now);
      if (server.isReplayBlocked) {
        const failure =
          'a query on this standby has blocked replay for a minute. A takeover would terminate that query';
        return { failure: stillFor >= REPLAY_STILL_MAX ? failure : undefined, isWarning: true };
      }
      if (dbms.stepsAwaitReplay && stillFor >= AWAITED_REPLAY_STILL_MAX)
        return {
          failure:
            server.work?.[0]?.text ??
            'a long-running statement is holding up replay. Wait for it to finish',
        };
      const failure = `replay has made no progress for a minute, although no query is blocking it. See ${log}`;
      return { failure: stillFor >= REPLAY_STILL_MAX ? failure : undefined };
    },
  },
  {
    name: 'own-history',
    prevents: 'serving',
    applies: ({ server }) => server.kind !== 'stopped',
    failure: (situation) => {
      const { invocation } = situation;
      if (awaitsComparison(situation))
        return (
          "this server's data may have been changed outside koi, " +
          'so it cannot take over until it has caught up with a master. If the last master is lost, ' +
          `choose which host's data to keep: ${adminCommand(invocation, 'promote HOST --accept-loss')}`
        );
      const source = awaitedSource(situation);
      if (source !== undefined)
        return (
          `this server may have lost commits that it had confirmed, and is waiting for ${source}. If that host ` +
          `is lost, you can continue without those commits: ${adminCommand(invocation, 'promote --accept-loss')}`
        );
      const text =
        'this server was promoted or restored outside koi. ' +
        'koi will discard its changes as soon as another host is master. To keep them instead, run: ' +
        `${adminCommand(invocation, `promote ${invocation.host} --accept-loss`)}`;
      return isChangedByHand(situation) ? text : undefined;
    },
  },
];

/** Returns a check for each chore that has failed in this call and is still due. The check has the chore's name. */
function failedChores(situation: Situation): readonly Check[] {
  return outcomesOf(situation, 'chore').flatMap(({ step: { name }, failure }) => {
    if (failure === undefined || !situation.chores.includes(name)) return [];
    const severity = situation.dbms.housekeeping.includes(name) ? 'warning' : 'failed';
    return [checkOf(name, severity, failure, situation.now)];
  });
}

/**
 * Returns a standby's check `keeps-up`. A long backlog only warns, since another standby can fetch the commits without
 * their replay. The check fails if the database's steps wait for the replay.
 */
function backlogChecks(situation: Situation): readonly Check[] {
  const { server, invocation, dbms, now } = situation;
  if (server.kind !== 'standby' || isReadReplica(invocation)) return [];
  const standby = { ...situation, server };
  const failure = isFarBehind(standby) ? replayWork(standby).text : undefined;
  return [checkOf('keeps-up', dbms.stepsAwaitReplay ? 'failed' : 'warning', failure, now)];
}

/**
 * Returns the checks for a status: the database's own, the common ones, and failed chores. During a repair, only the
 * repair's failure is reported. Empty for data that are not koi's, and before the first primary.
 */
export function checksOf(situation: Situation): readonly Check[] {
  const { repair, data, now } = situation;
  if (repair?.trouble !== undefined) return [checkOf('repair', 'failed', repair.trouble, now)];
  if (repair !== undefined || data.mark.state === 'none' || situation.clusterIdentity === undefined)
    return [];
  const common = evaluateChecks(CHECKS, situation, now);
  // A full disk comes first, since it makes other checks fail.
  const room = situation.server.kind === 'stopped' ? [] : roomChecks(situation.probes.room, now);
  return [
    ...room,
    ...situation.checks,
    ...common,
    ...backlogChecks(situation),
    ...failedChores(situation),
  ];
}

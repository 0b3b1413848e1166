// `before-demote`: the replicas catch up while clients can still write. If the successor cannot do that quickly, the
// switchover ends before any client is paused (T4).
import type { Duration, Instant } from '@koi/lib/base/time';
import { lastOutcome } from '../../core/facts/call-memory.ts';
import type { Invocation, Member } from '../../core/facts/invocation.ts';
import { end, waitUpTo } from '../../core/rules/rule-moves.ts';
import {
  followersOf,
  ofAnswering,
  ofSilent,
  type RedisMemory,
  type RedisRule,
  type RedisSituation,
  refusesKoi,
} from './situation.ts';
import type { Answering } from './snapshot.ts';

/** The time in which a replica must catch up. Clients would be paused for as long. */
const CATCH_UP_MAX: Duration = 1_000;

/** The share of the call's time limit within which the last attempt must end. */
const TIME_SHARE = 0.8;

const ANSWER_MAX: Duration = 2_000;

/**
 * How long the list of slow replicas stays valid. Other services and the proxies prepare between `before-demote` and
 * `demote`.
 */
const LAGGARDS_AGE_MAX: Duration = 60_000;

/**
 * Returns the slow replicas to remember for the demotion: in `before-demote`, those that were still behind after the
 * last wait. Other actions keep the remembered list.
 */
export function laggardsAfter(
  { action }: Invocation,
  memory: RedisMemory,
  now: Instant,
): RedisMemory['laggards'] {
  if (action !== 'before-demote') return memory.laggards;
  return { hosts: memory.outcomes.at(-1)?.awaited?.behind ?? [], at: now };
}

/**
 * Returns the replicas for which a demotion waits while clients are paused: those that were not slow in a recent
 * `before-demote`, or all if none was quick. The others get the last writes from the next master.
 */
export function quickFollowersOf(situation: RedisSituation<Answering>): readonly Member[] {
  const { memory, now } = situation;
  const { hosts = [], at = now } = memory.laggards ?? {};
  const followers = followersOf(situation);
  const quick = followers.filter(({ name }) => !hosts.includes(name));
  return quick.length === 0 || now - at > LAGGARDS_AGE_MAX ? followers : quick;
}

function awaitedReplicas(situation: RedisSituation<Answering>): readonly Member[] {
  const { invocation, successor } = situation;
  const followers = followersOf(situation);
  const isAwaited = (member: Member) =>
    followers.includes(member) || (member.name === successor && successor !== invocation.host);
  return invocation.members.filter(isAwaited);
}

/** The host for which the last attempt has waited in vain, if the switchover needs it. */
function slowHostOf(situation: RedisSituation): string | undefined {
  const { step, awaited } = lastOutcome(situation, 'wait-for-replicas') ?? {};
  if (step?.kind !== 'wait-for-replicas' || awaited === undefined) return undefined;
  const { successor } = situation;
  if (successor !== '') return awaited.behind.includes(successor) ? successor : undefined;
  return awaited.behind.length === step.replicas.length ? awaited.behind[0] : undefined;
}

export const REDIS_BEFORE_DEMOTE_RULES: readonly RedisRule[] = [
  ...ofAnswering([
    {
      name: 'let-replicas-catch-up',
      about: 'koi waits for the replicas while clients still write, until the successor is quick.',
      move: (situation) => {
        const { elapsed, invocation } = situation;
        const isFirst = lastOutcome(situation, 'wait-for-replicas') === undefined;
        const hasTime = elapsed + CATCH_UP_MAX <= TIME_SHARE * invocation.timeLimit;
        if (!isFirst && !(hasTime && slowHostOf(situation) !== undefined)) return undefined;
        const replicas = awaitedReplicas(situation);
        return {
          kind: 'step',
          step: { kind: 'wait-for-replicas', replicas, pausesWrites: false, timeout: CATCH_UP_MAX },
        };
      },
    },
  ]),
  {
    name: 'successor-is-slow',
    about: 'If the successor stays slow, the switchover is given up.',
    move: (situation) => {
      const host = slowHostOf(situation);
      if (host === undefined) return undefined;
      const remedy =
        'End any CLIENT PAUSE or long-running command on that host, ' +
        'or wait until there are fewer writes, and try again';
      const fault = `${host} needs more than ${CATCH_UP_MAX / 1_000} s to receive the latest writes`;
      return end('declined', `${fault}, and clients would have to wait that long. ${remedy}`);
    },
  },
  ...ofSilent([
    {
      // A demotion would have to kill the server, with the writes that only it has.
      name: 'server-is-blocked',
      about:
        'If the server does not answer, the switchover is given up, or the call fails if it only refuses koi.',
      move: (situation) => {
        const why = `the server is not responding: ${situation.server.why}`;
        if (refusesKoi(situation)) return end('failed', why);
        return (
          waitUpTo(situation, ANSWER_MAX) ??
          end('declined', `${why}. Try again when its command or script has finished`)
        );
      },
    },
  ]),
  {
    name: 'prepared',
    about: 'Otherwise the switchover continues.',
    move: (situation) => {
      const failure = lastOutcome(situation, 'wait-for-replicas')?.failure;
      return end(failure === undefined ? 'ok' : 'failed', failure);
    },
  },
];

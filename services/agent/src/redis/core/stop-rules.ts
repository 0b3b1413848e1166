// `demote`, `stop` and `failed`. After a lost lease, agents/redis/call acts without the agent.
import type { Duration } from '@koi/lib/base/time';
import { lastOutcome } from '../../core/facts/call-memory.ts';
import type { End } from '../../core/facts/move.ts';
import { end, once, waitUpTo } from '../../core/rules/rule-moves.ts';
import { DROP_READ_REPLICAS } from './read-replica-rules.ts';
import { hasRestartedWithOlderData } from './restarted-data.ts';
import {
  hasOtherInSync,
  ofAnswering,
  type RedisMove,
  type RedisRule,
  type RedisSituation,
  refusesKoi,
  waitWhileSilent,
} from './situation.ts';
import type { Answering } from './snapshot.ts';
import type { RedisStep } from './step.ts';
import { quickFollowersOf } from './switchover-rules.ts';

const ANSWER_MAX: Duration = 2_000;

/** The time for a demotion after a failure, which may be that of the server itself. */
const TIME_AFTER_FAILURE: Duration = 4_000;

function demotionTime({ invocation }: RedisSituation): Duration {
  return invocation.reason === 'failure' ? TIME_AFTER_FAILURE : invocation.timeLimit;
}

/**
 * Returns a move that waits up to `limit` for a mute server. After a failure, and for a stalled process, the time that
 * the status has waited counts too (T6).
 */
function waitForAnswer(situation: RedisSituation, limit: Duration): RedisMove | undefined {
  const { server, invocation } = situation;
  if (server.kind !== 'silent' || server.silence !== 'mute') return undefined;
  const isKnown = invocation.reason === 'failure' || server.isStalled;
  return (isKnown ? waitWhileSilent : waitUpTo)(situation, limit);
}

function pauseForReplicas(situation: RedisSituation<Answering>): RedisMove | undefined {
  if (lastOutcome(situation, 'wait-for-replicas') !== undefined) return undefined;
  return once(situation, {
    kind: 'wait-for-replicas',
    replicas: quickFollowersOf(situation),
    pausesWrites: true,
    timeout: Math.floor(demotionTime(situation) / 6),
  });
}

/** Why the replicas may lack writes after the wait for them. */
function shortfallOf(situation: RedisSituation): string | undefined {
  const outcome = lastOutcome(situation, 'wait-for-replicas');
  const [host] = outcome?.awaited?.behind ?? [];
  if (host === undefined || outcome?.step.kind !== 'wait-for-replicas') return outcome?.failure;
  return `${host} still does not have all writes after ${outcome.step.timeout} ms`;
}

/** Returns the step that stops the server: with time to save its data, or by an immediate kill. */
function stopping({ invocation }: RedisSituation, saves: boolean): RedisStep {
  return { kind: 'stop-server', timeout: saves ? Math.floor(invocation.timeLimit / 2) : 0 };
}

/**
 * Returns the step that stops the server, normally with time to save its data. It kills the server at once if saving
 * would do harm, because the loaded data are empty or outdated, or if saving may fail or hang while another host is in
 * sync.
 */
export function stopStepOf(situation: RedisSituation): RedisStep {
  const { server, loaded, invocation } = situation;
  if (hasRestartedWithOlderData(situation)) return stopping(situation, false);
  if (server.kind === 'answering') {
    const isEmpty = loaded !== undefined && !server.hasKeys;
    return stopping(
      situation,
      !isEmpty && !(server.refusal !== undefined && hasOtherInSync(situation)),
    );
  }
  // Saving may be the reason for its failure, and would not end.
  const mayHang =
    invocation.reason === 'failure' && !refusesKoi(situation) && hasOtherInSync(situation);
  return stopping(situation, server.kind === 'silent' && !mayHang);
}

const AFTER_THE_STOP: RedisRule = {
  name: 'after-the-stop',
  about: 'Once koi has stopped the server, the call ends with that result.',
  move: (situation) => {
    const outcome = lastOutcome(situation, 'stop-server');
    return outcome && end(outcome.failure === undefined ? 'ok' : 'failed', outcome.failure);
  },
};

/**
 * Ends a demotion, and reports the position without which the next master declines. If a replica is behind, only a
 * planned demotion reports it: this host could continue with the writes only if it is healthy.
 */
function demoted(situation: RedisSituation): End {
  const { epoch, reason } = situation.invocation;
  const offset = lastOutcome(situation, 'wait-for-replicas')?.awaited?.offset;
  const shortfall = shortfallOf(situation);
  const isDemanded = offset !== undefined && (shortfall === undefined || reason === 'planned');
  return end('ok', shortfall, isDemanded ? { position: `${epoch}.${offset}` } : {});
}

export const REDIS_DEMOTE_RULES: readonly RedisRule[] = [
  AFTER_THE_STOP,
  {
    name: 'no-server',
    about: 'Without a server, the demotion succeeds.',
    move: ({ server }) => (server.kind === 'stopped' ? end('ok') : undefined),
  },
  ...ofAnswering([
    {
      name: 'pause-until-replicas-have-all',
      about: 'Writes pause until the replicas have everything.',
      move: pauseForReplicas,
    },
    {
      name: 'demote',
      about: 'The server becomes a replica without a master.',
      move: (situation) =>
        once(situation, { kind: 'demote', timeout: Math.floor(demotionTime(situation) / 2) }),
    },
    {
      name: 'demoted',
      about:
        'If it takes no more writes, the demotion reports the position that the next master needs.',
      move: (situation) => {
        const { source, isWritableReplica } = situation.server;
        const isReadOnly = source !== undefined && !isWritableReplica;
        const hasFailed = lastOutcome(situation, 'demote')?.failure !== undefined;
        return isReadOnly && !hasFailed ? demoted(situation) : undefined;
      },
    },
  ]),
  {
    name: 'wait-for-an-answer',
    about: 'koi waits for a server that does not answer.',
    move: (situation) => waitForAnswer(situation, demotionTime(situation) / 2),
  },
  {
    // If it stops normally, its replicas have time to get everything.
    name: 'stop-instead',
    about: 'A server that cannot be demoted is stopped.',
    move: (situation) => {
      const { server, invocation } = situation;
      const why =
        lastOutcome(situation, 'demote')?.failure ??
        (server.kind === 'silent' ? server.why : 'it still accepts writes');
      const isSound = refusesKoi(situation) || server.kind === 'answering';
      const step = stopping(situation, isSound && invocation.reason === 'planned');
      return once(situation, step, `the server cannot be demoted, so koi is stopping it: ${why}`);
    },
  },
];

export const REDIS_STOP_RULES: readonly RedisRule[] = [
  AFTER_THE_STOP,
  {
    name: 'wait-for-an-answer',
    about: 'koi waits for a server that does not answer.',
    move: (situation) => waitForAnswer(situation, ANSWER_MAX),
  },
  ...ofAnswering([DROP_READ_REPLICAS]),
  {
    name: 'stop',
    about: 'The server is stopped, and saves its data unless that is needless or harmful.',
    move: (situation) => {
      const why = lastOutcome(situation, 'drop-replicas')?.failure;
      return once(
        situation,
        stopStepOf(situation),
        why && `the server may have to wait for its read replicas: ${why}`,
      );
    },
  },
];

export const REDIS_FAILED_RULES: readonly RedisRule[] = [
  {
    name: 'tell-errors',
    about: "koi copies the server's last warnings to its own log.",
    move: (situation) =>
      once(situation, { kind: 'tell-errors' }) ??
      end('ok', lastOutcome(situation, 'tell-errors')?.failure),
  },
];

// `before-demote`: does the work of the demotion while clients still write. If the rest cannot be quick, it gives the
// switchover up.
import type { Duration } from '@koi/lib/base/time';
import { end } from '../../rules/rule-moves.ts';
import { ofServer } from '../../rules/rule-table.ts';
import { lastOutcome, type OutcomeOf, type Situation } from '../facts/agent-situation.ts';
import type { Primary } from '../facts/snapshot.ts';
import type { CommonRule } from './agent-rule.ts';
import { diskHangsSince } from './readiness.ts';
import { workingStandbys } from './replication-progress.ts';

/**
 * The longest timeout of a flush. Each flush gets a second more than the one before. A shutdown takes about as long as
 * the last flush.
 */
const FLUSH_TIMEOUT_MAX: Duration = 5_000;

/** Further flushes would only add to the load of a disk that cannot keep up. */
const FLUSHES_MAX = 6;

const PREPARATION_MAX: Duration = 300_000;

/** The time that is kept for the last observation and the answer. */
const RESERVE: Duration = 1_000;

/**
 * Whether a flush has timed out, or found the previous one still running (`early`). The server continues such a flush,
 * so the next one has less to write.
 */
function hasTimedOut({ step, failure, finding, duration = 0 }: OutcomeOf<'flush'>): boolean {
  return finding === 'early' || (failure !== undefined && duration >= step.timeout * 0.9);
}

/** Whether the call may ask for more time. Only a planned demotion can wait, or be given up. */
function mayAskForTime({ invocation }: Situation): boolean {
  return invocation.reason === 'planned' && !invocation.isTimeFixed;
}

function timeLeft(situation: Situation): Duration {
  const limit = mayAskForTime(situation) ? PREPARATION_MAX : situation.invocation.timeLimit;
  return Math.floor(limit - RESERVE - situation.elapsed);
}

const PRIMARY_RULES: readonly CommonRule<Primary>[] = [
  {
    // Its clients lose nothing by a slow demotion, and an administrator has to get them away from it.
    name: 'leave-a-sick-host-at-once',
    about: 'If its disk hangs or new clients get no answer, the switchover continues at once.',
    move: (situation) =>
      diskHangsSince(situation) !== undefined || situation.probes.client?.failure?.hasWaited
        ? end('ok')
        : undefined,
  },
  {
    // A flush would wait for room, or crash the server. With `off`, only the flush step knows what that may cost.
    name: 'leave-a-full-disk-at-once',
    about: 'If its disk is full and commits wait for a standby, the switchover continues at once.',
    move: ({ probes, invocation }) =>
      probes.room?.level === 'full' && invocation.commits !== 'off' ? end('ok') : undefined,
  },
  {
    // No status runs during this call, and only a status lets commits continue without a standby.
    name: 'let-commits-continue',
    about: 'If commits wait for a standby that has failed meanwhile, the switchover is given up.',
    move: (situation) => {
      const { needed = 0, hosts = [] } = situation.server.synchronousStandbys ?? {};
      const working = workingStandbys(situation).filter((host) => hosts.includes(host));
      return lastOutcome(situation, 'flush') && working.length < needed
        ? end('declined', 'a standby has failed in the meantime, and commits are waiting for it')
        : undefined;
    },
  },
  {
    name: 'flush-until-it-is-quick',
    about: 'The server writes its pending data to disk, up to six times, until that is quick.',
    move: (situation) => {
      const { outcomes } = situation.memory;
      const flushes = outcomes.filter(({ finding }) => finding !== 'early').length;
      const left = timeLeft(situation);
      if (flushes >= FLUSHES_MAX || (outcomes.length > 0 && left < RESERVE)) return undefined;
      // The step may wait as long for the last flush as for its own.
      const timeout = Math.min(
        1_000 * (flushes + 1),
        FLUSH_TIMEOUT_MAX,
        Math.max(left, RESERVE) / 2,
      );
      return {
        kind: 'step',
        step: { kind: 'flush', timeout },
        ...(outcomes.length === 1 && {
          say: 'flushing pending data to disk first, while clients can still work',
          ...(mayAskForTime(situation) && { needsTime: left + RESERVE }),
        }),
      };
    },
  },
  {
    name: 'flush-stays-slow',
    about: 'If that stays slow, the switchover is given up.',
    move: ({ elapsed }) => {
      const fact = `its disk has not caught up with the server's writes after ${Math.round(elapsed / 1_000)} s`;
      const remedy = 'Try again when the disk is less busy, or add --force';
      return end('declined', `${fact}, and clients would have to wait for it to finish. ${remedy}`);
    },
  },
];

export const BEFORE_DEMOTE_RULES: readonly CommonRule[] = [
  {
    // A flush only saves time, so an error of koi's own stops no switchover.
    name: 'flushed',
    about:
      'After a flush that has ended in time, the switchover continues unless the database objects.',
    move: (situation) => {
      const last = lastOutcome(situation, 'flush');
      if (last === undefined || hasTimedOut(last)) return undefined;
      return end(last.isHarmless ? 'declined' : 'ok', last.failure);
    },
  },
  ...ofServer('primary', PRIMARY_RULES),
  {
    name: 'nothing-to-flush',
    about: 'Any other server needs no preparation.',
    move: () => end('ok'),
  },
];

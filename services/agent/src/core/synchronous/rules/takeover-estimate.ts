// How long a standby would need for a takeover: for the replay of its backlog, and for its promotion.
import type { Duration } from '@koi/lib/base/time';
import type { Takeover } from '../../facts/move.ts';
import type { ReplayMemory } from '../facts/agent-memory.ts';
import type { Situation } from '../facts/agent-situation.ts';
import { type Amount, amountText, backlogOf } from '../facts/lag.ts';
import type { Standby, TakeoverWork } from '../facts/snapshot.ts';

/** The shortest sample of the replay speed. The observations within one call are too close together to show a speed. */
const SAMPLE_MIN: Duration = 500;

/** The weight of all earlier samples when another one is added. */
const FADING = 0.7;

/** The replay time from which a standby is too far behind: `promote` cannot wait longer. */
const BACKLOG_MAX: Duration = 15_000;

/** A promotion ends the queries that hold up the replay after this time. */
const UNBLOCK_TIME: Duration = 500;

/** The estimate explains its largest part only if that part takes at least this time. */
const NAMED_FROM: Duration = 1_000;

/**
 * Returns the measurement of the standby's replay speed, updated with the latest snapshot. Only a replay that was busy
 * for the whole time between two observations shows its speed, so the measurement restarts when it catches up.
 */
export function measureReplay({ server, memory, now, dbms }: Situation<Standby>): ReplayMemory {
  const { replay: before } = memory;
  const start = { at: now, replayed: server.replayed, received: server.position.offset };
  const unmeasured = { ...start, done: 0, time: 0, samples: 0, isHeldUp: false };
  if (before === undefined || server.replayed < before.replayed) return unmeasured;
  if (server.replayed >= before.received) return unmeasured;
  const [done, time] = [Number(server.replayed - before.replayed), now - before.at];
  if (time < SAMPLE_MIN) return before;
  // A statement often takes longer than a sample. A log record that does mostly waits for a query, and otherwise it is
  // in the standby's `work`.
  const isHeldUp = dbms.offsetUnit === 'bytes' || server.isReplayBlocked === true;
  if (done === 0 && isHeldUp) return { ...before, ...start, isHeldUp };
  return {
    ...start,
    done: FADING * before.done + done,
    time: FADING * before.time + time,
    samples: before.samples + 1,
    isHeldUp: false,
  };
}

/** Estimates the time to replay an amount of log, from the measured speed or else the database's usual one. */
function replayTime({ unit, count }: Amount, { memory, dbms }: Situation): Duration {
  const { done = 0, time = 0, samples = 0 } = memory.replay ?? {};
  // During the first sample, a query may have started to hold the replay up.
  const isMeasured = unit === dbms.offsetUnit && samples >= 2 && done > 0;
  const perSecond = isMeasured ? (1_000 * done) / time : dbms.usualReplay[unit];
  return perSecond === undefined ? 0 : (1_000 * Number(count)) / perSecond;
}

/**
 * Estimates how long the standby needs to replay its backlog. Returns the duration, and a message with size and remedy.
 */
export function replayWork(situation: Situation<Standby>): TakeoverWork {
  const amounts = backlogOf(situation.server, situation.dbms);
  const duration = Math.max(...amounts.map((amount) => replayTime(amount, situation)));
  const [first, ...others] = amounts.map(amountText);
  const size = others.length === 0 ? first : `${first} (${others.join(', ')})`;
  const remedy = situation.memory.replay?.isHeldUp
    ? 'A query on this standby is probably blocking replay: terminate that query'
    : 'Wait, or find out why this standby is slower than the primary';
  return {
    duration,
    text: `it needs about ${Math.ceil(duration / 1_000)} s to replay ${size}. ${remedy}`,
  };
}

/** Whether the standby needs an estimated 15 s or more to replay its backlog, which is too long for a promotion. */
export function isFarBehind(situation: Situation<Standby>): boolean {
  return replayWork(situation).duration >= BACKLOG_MAX;
}

/**
 * Estimates how long this standby would need to take over now: for its backlog, and for the promotion. The text
 * explains the largest part if that takes a second or more.
 */
export function estimateTakeover(situation: Situation<Standby>): Takeover {
  const { server, dbms, memory } = situation;
  const replay = replayWork(situation);
  const { work = [] } = server;
  const promotion = work.reduce((sum, { duration }) => sum + duration, dbms.promotionTime);
  const [largest = replay] = [replay, ...work].toSorted((one, two) => two.duration - one.duration);
  return {
    ...(memory.replay?.isHeldUp
      ? { backlog: 0, promotion: promotion + UNBLOCK_TIME + replay.duration }
      : { backlog: replay.duration, promotion }),
    ...(largest.duration >= NAMED_FROM && { text: largest.text }),
  };
}

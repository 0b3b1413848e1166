// The clock of a process. It never runs backwards and counts the time during which the host was suspended (P10).
// Node's monotonic clock misses that time, so this clock reads /proc/uptime and moves forward by the difference.
import { type Clock, type Duration, type Instant, LONG_AGO } from '../base/time.ts';
import { uptime } from './uptime.ts';

/** How far /proc/uptime may run ahead before the clock follows it: it counts in steps of 10 ms. */
export const SUSPENSION_MIN: Duration = 50;

/**
 * How long a reading of /proc/uptime is used if nothing suggests a suspend. Reading it takes longer than many steps
 * of a core, and each step asks for the time more than once.
 */
export const UPTIME_AGE_MAX: Duration = 100;

/** If the wall clock moves further than this against the monotonic clock, /proc/uptime is read. */
const WALL_SLACK: Duration = 10;

/** The longest wait that Node's timers know, in milliseconds. */
const TIMER_MAX: Duration = 2 ** 31 - 1;

/** The clocks that this clock is made from, all in milliseconds. */
export interface ClockSource {
  /** Never runs backwards, and may stop while the host is suspended. */
  monotonic(): Instant;
  /** Counts suspended time, in coarse steps. */
  uptime(): Instant;
  wall(): number;
}

const HOST: ClockSource = {
  monotonic: () => performance.now(),
  uptime,
  wall: () => Date.now(),
};

/** Creates a monotonic clock with timers that, unlike Node's, counts the time during which the host was suspended. */
export function createClock(source: ClockSource = HOST): Clock {
  let ahead = source.uptime() - source.monotonic();
  let moved: Duration = 0;
  let readAt: Instant = LONG_AGO;
  let wallOffset = 0;

  function now(): Instant {
    const monotonic = source.monotonic();
    // A lease that ran out during a suspend must never be taken for valid. When a host wakes up, its kernel moves the
    // wall clock and the uptime together. The wall clock costs nothing to read, so it shows when to read the uptime.
    // It is read after the monotonic clock here, and before it in `follow`. So a delay between the two can only cause
    // a needless reading of the uptime.
    const strayed = Math.abs(source.wall() - monotonic - wallOffset);
    if (strayed > WALL_SLACK || monotonic - readAt > UPTIME_AGE_MAX) follow();
    return monotonic + moved;
  }

  /** Reads the uptime, and moves this clock forward by the time that the host was suspended. */
  function follow(): void {
    const wall = source.wall();
    // Also before the monotonic clock: a process that is held up between the two readings was not suspended.
    const uptime = source.uptime();
    readAt = source.monotonic();
    wallOffset = wall - readAt;
    const gain = uptime - readAt - ahead;
    if (gain <= SUSPENSION_MIN) return;
    moved += gain;
    ahead += gain;
  }

  function at(instant: Instant, callback: () => void, idle?: 'idle'): () => void {
    if (instant === Number.POSITIVE_INFINITY) return () => {};
    let timer: NodeJS.Timeout;
    const arm = () => {
      const wait = Math.ceil(Math.max(0, instant - now()));
      timer = setTimeout(fire, Math.min(wait, TIMER_MAX));
      if (idle === 'idle') timer.unref();
    };
    const fire = () => {
      // Node counts from the start of a turn of its event loop, so a timer may fire a millisecond early.
      if (now() < instant) arm();
      else callback();
    };
    arm();
    return () => clearTimeout(timer);
  }

  return { now, wall: () => source.wall(), at };
}

// Runs a core, the part of a daemon that makes its decisions: it passes inputs to the core, carries out the effects
// that the core returns, and owns the only timer. The clock and the functions for the effects come from outside, so
// the simulator runs the same code.

import { actByKind, type ByKind } from '../base/by-kind.ts';
import type { Clock, Duration, Instant, WallTime } from '../base/time.ts';
import { LagWindow } from './loop-lag.ts';

/** The inputs of a core that come from the loop itself. */
export type LoopInput =
  | { readonly kind: 'time' }
  | { readonly kind: 'wall'; readonly offset: WallTime }
  | { readonly kind: 'late'; readonly away: Duration };

/** A core depends on its inputs alone: it has no clock and no I/O. */
export interface Core<Input, Effect> {
  /** The earliest moment at which time alone changes something. */
  readonly deadline: Instant;
  /** Takes in one input. Returns the effects to carry out, in this order. */
  step(input: Input | LoopInput, now: Instant): readonly Effect[];
}

export interface LoopOptions<Input, Effect extends { readonly kind: string }> {
  readonly core: Core<Input, Effect>;
  readonly clock: Clock;
  /** One function for each kind of effect. It may feed the loop, but must not block it. */
  readonly world: ByKind<Effect>;
  /** Receives the first exception in the core or in an effect. The loop has stopped by then. */
  readonly onFault: (error: unknown) => void;
  /** Receives the loop's lateness at each deadline. */
  readonly onLag?: ((lag: Duration, now: Instant) => void) | undefined;
}

export interface Loop<Input> {
  /** Tells the core the wall clock, and starts. Earlier inputs wait for this. */
  start(): void;
  /** Passes an input to the core, and carries out its effects before it returns, unless an effect called it. */
  feed(input: Input): void;
  /** The greatest lateness at a deadline within the last minute. */
  lag(): Duration;
  /** Stops the loop: the core gets no more inputs, and no more effects are carried out. */
  stop(): void;
}

/** A loop that is later than this reports it to the core (P10). */
export const LATE_MIN: Duration = 50;

/** How far the wall clock may move against the monotonic clock before the core is told. */
export const WALL_STEP_MIN: Duration = 100;

/** How many inputs may wait while effects are carried out. More of them mean a bug in koi. */
export const QUEUE_MAX = 10_000;

/**
 * Creates the loop that drives a core: it passes on inputs one at a time, carries out the returned effects in order,
 * and wakes the core at its deadline. Nothing runs before `start`.
 */
export function createLoop<Input, Effect extends { readonly kind: string }>(
  options: LoopOptions<Input, Effect>,
): Loop<Input> {
  const { core, clock, world } = options;
  const queue: Input[] = [];
  let started = false;
  let running = false;
  let stopped = false;
  let cancel: (() => void) | undefined;
  /** When the timer is due; `NEVER` if none is needed. */
  let due: Instant = Number.POSITIVE_INFINITY;
  let wallOffset: WallTime | undefined;
  const lag = new LagWindow();

  function step(input: Input | LoopInput, now: Instant): void {
    if (stopped) return;
    for (const effect of core.step(input, now)) {
      actByKind(world, effect);
      // An effect may stop the loop.
      if (stopped) return;
    }
  }

  /** P10: handles everything that has expired before the next input. */
  function catchUp(now: Instant): void {
    const away = now - due;
    if (away > 0) {
      lag.note(away, now);
      due = Number.POSITIVE_INFINITY;
    }
    if (away > LATE_MIN) step({ kind: 'late', away }, now);
    const offset = clock.wall() - now;
    if (wallOffset === undefined || Math.abs(offset - wallOffset) > WALL_STEP_MIN) {
      wallOffset = offset;
      step({ kind: 'wall', offset }, now);
    }
    if (core.deadline <= now) step({ kind: 'time' }, now);
    // This comes last, so that logging does not delay the steps above.
    if (away >= 0 && !stopped) options.onLag?.(away, now);
  }

  function run(): void {
    // An input that arises while effects are carried out waits for the remaining effects: their order matters.
    if (running || stopped || !started) return;
    running = true;
    try {
      do {
        const now = clock.now();
        catchUp(now);
        const input = queue.shift();
        if (input !== undefined) step(input, now);
      } while (queue.length > 0);
      arm();
    } catch (error) {
      fail(error);
    } finally {
      running = false;
    }
  }

  /** Sets the timer to the core's deadline. */
  function arm(): void {
    if (stopped) return;
    const deadline = core.deadline;
    if (cancel !== undefined && deadline === due) return;
    cancel?.();
    // A deadline in the past waits for the next turn, so that the loop still gets to its inputs.
    due = Math.max(deadline, clock.now());
    cancel = clock.at(due, () => {
      cancel = undefined;
      run();
    });
  }

  function fail(error: unknown): void {
    stop();
    options.onFault(error);
  }

  function stop(): void {
    stopped = true;
    queue.length = 0;
    cancel?.();
    cancel = undefined;
  }

  return {
    start() {
      started = true;
      run();
    },
    feed(input) {
      if (stopped) return;
      if (queue.length >= QUEUE_MAX)
        fail(new Error(`${QUEUE_MAX} inputs are waiting for the event loop`));
      queue.push(input);
      run();
    },
    lag: () => lag.worst(clock.now()),
    stop,
  };
}

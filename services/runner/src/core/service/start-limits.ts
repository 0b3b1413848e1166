// Limits how many scripts start at once. Otherwise, on a host with many services, koi-runner could be too slow to renew
// its lease.

import { type Duration, earliest, type Instant, NEVER } from '@koi/lib/base/time';
import type { RunnerOptions } from '../facts/options.ts';
import type { Action } from '../facts/service-definition.ts';
import type { RunningScript } from './script-outcome.ts';
import type { Service } from './service.ts';

/** If not all scripts can start at once, `down` comes first. A status script counts as `up`. */
export const DIRECTIONS = ['down', 'up'] as const;

export type Direction = (typeof DIRECTIONS)[number];

/** How many scripts may be starting at once for each processor. Scripts of `down` do not wait for those of `up`. */
export const BEGINNING_MAX: Readonly<Record<Direction, number>> = { down: 4, up: 2 };

/** How long a script counts as starting. After that, others need not wait for it, even if it runs for minutes. */
export const BEGINNING: Duration = 100;

/** How long a script without a process counts as starting: the host is busy, so others wait longer. */
export const UNSTARTED: Duration = 1_000;

const UP: ReadonlySet<Action> = new Set(['start', 'promote', 'status']);

/**
 * Returns `up` for start, promote and status, and `down` for all other scripts, which go first if not all can start at
 * once.
 */
export function directionOf(action: Action): Direction {
  return UP.has(action) ? 'up' : 'down';
}

type StartLimitsOptions = Pick<RunnerOptions, 'processors'>;

export class StartLimits {
  readonly #options: StartLimitsOptions;
  #beginning: Record<Direction, number> = { down: 0, up: 0 };
  /** When the first of these scripts no longer counts as starting. */
  #begunAt: Instant = NEVER;
  #refused = false;

  constructor(options: StartLimitsOptions) {
    this.#options = options;
  }

  /** When a waiting script may start. Never, if none waits. */
  get deadline(): Instant {
    return this.#refused ? this.#begunAt : NEVER;
  }

  /** Counts the scripts that are still starting. */
  refresh(services: Iterable<Service>, now: Instant): void {
    this.#beginning = { down: 0, up: 0 };
    this.#begunAt = NEVER;
    this.#refused = false;
    for (const { running } of services) {
      if (running === undefined) continue;
      const begunAt = running.since + startingTimeOf(running);
      if (begunAt <= now) continue;
      this.#beginning[directionOf(running.action)] += 1;
      this.#begunAt = earliest(this.#begunAt, begunAt);
    }
  }

  /** Whether one more script may start now. If so, it is counted. */
  admit(direction: Direction, now: Instant): boolean {
    const { processors = 2 } = this.#options;
    const { down, up } = this.#beginning;
    const others = direction === 'down' ? down : down + up;
    if (others >= BEGINNING_MAX[direction] * processors) {
      this.#refused = true;
      return false;
    }
    this.#beginning[direction] += 1;
    this.#begunAt = earliest(this.#begunAt, now + BEGINNING);
    return true;
  }
}

/** Returns for how long a script counts as starting. */
function startingTimeOf({ action, processId }: RunningScript): Duration {
  if (directionOf(action) === 'down') return processId === 0 ? BEGINNING : 0;
  return processId === 0 ? UNSTARTED : BEGINNING;
}

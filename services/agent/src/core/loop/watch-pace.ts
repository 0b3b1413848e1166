// Decides when the agent looks at its server between two calls. Observations are most of what an agent costs, so it
// leaves out those that would tell it nothing: on a busy server, and on an idle one.
import { type Duration, earliest, type Instant, NEVER } from '@koi/lib/base/time';

/** The interval at which the agent observes the server between calls. */
export const WATCHES_EVERY: Duration = 1_000;

/**
 * The agent dozes if a steady server has shown nothing new for `after`, not even a commit. It then watches only if its
 * last observation is `every` old.
 */
export const DOZING = { after: 30_000, every: 3_000 } as const;

/** A steady server is busy if so many statuses in a row had news. */
const BUSY_STATUSES = 3;

export class WatchPace {
  /** When the next look is due. */
  deadline: Instant;
  readonly #mayDoze: boolean;
  /** When the agent begins to doze, unless something happens before. */
  #dozesAt = NEVER;
  #newsInRow = 0;
  /** Whether the next watch would only find new commits, and ask for a status that observes the server again. */
  #isBusy = false;

  constructor(mayDoze: boolean, now: Instant) {
    this.#mayDoze = mayDoze;
    this.deadline = now + WATCHES_EVERY;
  }

  /**
   * Schedules the next look, and returns what the due one is. A status replaces the watch only once for each answer,
   * since none runs in maintenance.
   */
  take(now: Instant): 'watch' | 'status' {
    this.deadline = now + (now >= this.#dozesAt ? DOZING.every : WATCHES_EVERY);
    const look = this.#isBusy ? 'status' : 'watch';
    this.#isBusy = false;
    return look;
  }

  /** Records the answer to a call. `isSteady`: it was a status that has asked for a rest. */
  noteAnswer({ isSteady, hasNews }: Record<'isSteady' | 'hasNews', boolean>, now: Instant): void {
    this.#newsInRow = isSteady && hasNews ? this.#newsInRow + 1 : 0;
    this.#isBusy = this.#newsInRow >= BUSY_STATUSES;
    if (!isSteady || hasNews) this.stopDozing(now);
    else if (now >= this.#dozesAt) this.deadline = now + DOZING.every;
    else if (this.#mayDoze) this.#dozesAt = earliest(this.#dozesAt, now + DOZING.after);
  }

  /** Returns to the usual interval, because something has happened. */
  stopDozing(now: Instant): void {
    this.#dozesAt = NEVER;
    this.deadline = earliest(this.deadline, now + WATCHES_EVERY);
  }
}

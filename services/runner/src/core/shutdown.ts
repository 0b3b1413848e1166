// Ends koi-runner cleanly: services are demoted and stopped first, each within a time limit. A master then waits a
// moment for permission to release the role, so that its successor need not wait for the end of the lease.
import { type Duration, describeDuration, earliest, type Instant, NEVER } from '@koi/lib/base/time';
import type { Say } from './facts/effect.ts';
import type { ServiceFailure } from './service/failure-recovery.ts';
import type { Supervision } from './service/supervision.ts';

/** How many heartbeats a runner waits for permission to release the role after all its services are down. */
export const RELEASE_HEARTBEATS = 5;

/** The time limit for demoting all services, and again for stopping them. */
export const TAKEDOWN_MAX: Duration = 360_000;

export class Shutdown {
  begun = false;
  /** M8: whether the whole host is shutting down. systemd would then kill the services that are left running. */
  endsHost = false;
  /** Whether the daemon ends at once, and leaves the services to the next process. */
  detached = false;
  /** The longest wait for permission to release the role. */
  readonly #releaseTimeout: Duration;
  readonly #say: Say;
  #demoting = false;
  #hurried = false;
  /** When the time for demoting, or then for stopping, is over. */
  #timeLimit: Instant = NEVER;
  #exitAt: Instant = NEVER;

  constructor(heartbeat: Duration, say: Say) {
    this.#releaseTimeout = RELEASE_HEARTBEATS * heartbeat;
    this.#say = say;
  }

  get deadline(): Instant {
    return earliest(this.#exitAt, this.#timeLimit);
  }

  begin(why: string, now: Instant): void {
    this.begun = true;
    this.#demoting = true;
    this.#timeLimit = now + TAKEDOWN_MAX;
    this.#say('info', `shutting down: ${why}`);
  }

  /**
   * Ends the daemon at once. Kills running services unless `keepsServices`: in maintenance, or if the deadman is
   * active.
   */
  hurry(why: string, supervision: Pick<Supervision, 'kills'>, keepsServices: boolean): void {
    if (!keepsServices) supervision.kills.killAll(why);
    this.#hurried = true;
    this.#timeLimit = NEVER;
  }

  /**
   * Kills the services that are not down within the time limit, unless `keepsServices`. After the limit for demoting,
   * returns the failures that the kills cause. After the limit for stopping, ends the daemon.
   */
  expire(
    supervision: Pick<Supervision, 'promoted' | 'kills'>,
    keepsServices: boolean,
    now: Instant,
  ): readonly ServiceFailure[] {
    const late = now >= this.#timeLimit;
    if (!late && (!this.#demoting || supervision.promoted)) return [];
    const what = this.#demoting ? 'demoted' : 'stopped';
    const why =
      'the daemon is shutting down, ' +
      `and not all services were ${what} within ${describeDuration(TAKEDOWN_MAX)}`;
    if (!this.#demoting) {
      this.hurry(why, supervision, keepsServices);
      return [];
    }
    this.#demoting = false;
    this.#timeLimit = now + TAKEDOWN_MAX;
    return late && !keepsServices ? supervision.kills.killPromoted(why) : [];
  }

  /**
   * Whether the daemon may exit now. `done`: no service runs, or maintenance leaves them as they are. `releasable`:
   * this runner has a lease and is in contact with electors, so the leader can ask for the release of the epoch.
   */
  over(done: boolean, releasable: boolean, now: Instant): boolean {
    if (this.#hurried) return true;
    if (!this.begun || !done) {
      this.#exitAt = NEVER;
      return false;
    }
    this.#timeLimit = NEVER;
    if (!releasable) return true;
    if (this.#exitAt === NEVER) {
      this.#exitAt = now + this.#releaseTimeout;
      this.#say('info', 'everything is down: waiting for permission to release the role');
    }
    return now >= this.#exitAt;
  }
}

// D14: holds back the stop of a standby's database until the master's commits no longer wait for it.
import { type Duration, describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import type { Say } from '../facts/effect.ts';
import type { Orders } from './permission.ts';
import type { Service } from './service.ts';

/**
 * The longest time that a stop waits. The leader and the master need a few tenths of a second. If one of them has
 * trouble, the stop goes ahead.
 */
export const LEAVES_WITHIN: Duration = 3_000;

export class LeavingStandby {
  /** When a stop that waits goes ahead. */
  deadline: Instant = NEVER;
  readonly #say: Say;
  #since: Instant | undefined;

  constructor(say: Say) {
    this.#say = say;
  }

  /** Starts or ends the wait. `replicating`: the services that replicate their data. */
  refresh(replicating: readonly Service[], { confirms }: Orders, now: Instant): void {
    const stops = ({ state, aim }: Service) => state === 'started' && aim === 'stopped';
    if (!confirms || !replicating.some(stops)) {
      this.#since = undefined;
      this.deadline = NEVER;
    } else if (this.#since === undefined) {
      this.#since = now;
      this.deadline = now + LEAVES_WITHIN;
      this.#say('info', 'this host is leaving the set of hosts in sync before it stops');
    } else if (now >= this.deadline) {
      this.deadline = NEVER;
      const time = describeDuration(LEAVES_WITHIN);
      this.#say('warn', `this host is still in sync after ${time}: commits may wait for it`);
    }
  }

  get isWaiting(): boolean {
    return this.deadline !== NEVER;
  }
}

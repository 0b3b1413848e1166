// Keeps this runner from being chosen as master after one of its services has declined to be promoted. The runner
// reports itself as passive, which every leader understands, until it has released the role and a pause is over. So if
// all hosts have declined, the leader asks them again, but not without a break.
import { type Duration, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { OwnLease } from './own-lease.ts';

/** How long a runner cannot be chosen after its service has declined. */
export const DECLINE_PAUSE: Duration = 2_000;

export class Declining {
  #text = '';
  #epoch = 0;
  #at: Instant = LONG_AGO;

  /** Records that a service has declined its promotion in `epoch`. `text` names the service and its reason. */
  note(text: string, epoch: number, now: Instant): void {
    this.#text = text;
    this.#epoch = epoch;
    this.#at = now;
  }

  /** Returns why another runner should be master, or an empty string if this one may be chosen. */
  reason(lease: OwnLease, now: Instant): string {
    // A lease that has run out is never released. It must not keep this runner from being chosen again.
    const hasRole = lease.record.epoch === this.#epoch && lease.holding(now);
    return hasRole || now < this.#at + DECLINE_PAUSE ? this.#text : '';
  }

  /** How long ago a service declined; undefined: never, or long ago. */
  since(now: Instant): Duration | undefined {
    return now - this.#at < REMEMBERED ? now - this.#at : undefined;
  }

  /** When this runner can be chosen again. */
  deadline(now: Instant): Instant {
    const end = this.#at + DECLINE_PAUSE;
    return now < end ? end : NEVER;
  }
}

/** How long the leader prefers other hosts. */
const REMEMBERED: Duration = 60_000;

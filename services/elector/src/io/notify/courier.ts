// Repeats a delivery until it succeeds or is given up, and remembers failures for `koi-admin` and the metrics. Each
// receiver gets its notifications in their order, so that the last one is true.
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Receiver } from '@koi/lib/config/config';
import type { Log } from '@koi/lib/log/log';
import { type Delivery, deliver } from './delivery.ts';
import type { Notice } from './notice.ts';

/** The waits before each retry. After the last one the notification is given up. */
const RETRY_AFTER: readonly Duration[] = [1_000, 5_000, 30_000, 120_000];

/** `dropped`: it was no longer wanted from this elector. */
export type Outcome = 'delivered' | 'given-up' | 'dropped';

/** The notifications for one receiver. */
interface Queue {
  last: Promise<unknown>;
  /** Ends the wait of the first one: a new one must not wait minutes for a receiver that is back. */
  pause: AbortController;
}

export class Courier {
  /** How many notifications were given up. */
  failed = 0;
  readonly #log: Pick<Log, 'warn'>;
  readonly #retryAfter: readonly Duration[];
  /** Why the last attempt has failed, by the receiver's address or file. */
  readonly #failures = new Map<string, string>();
  readonly #queues = new Map<string, Queue>();

  constructor(log: Pick<Log, 'warn'>, retryAfter = RETRY_AFTER) {
    this.#log = log;
    this.#retryAfter = retryAfter;
  }

  /**
   * Queues a notification, and retries it until it is delivered or given up. `receiver` is called before each attempt,
   * because a reload may correct it. If it returns undefined, the notification is dropped. `setting` identifies the
   * receiver's queue.
   */
  send(notice: Notice, setting: string, receiver: () => Receiver | undefined): Promise<Outcome> {
    const queue = this.#queues.get(setting) ?? {
      last: Promise.resolve(),
      pause: new AbortController(),
    };
    this.#queues.set(setting, queue);
    queue.pause.abort();
    // The time in the queue counts, or a receiver that is gone would let the queue grow.
    const givenUpAt = this.#retryAfter.reduce((sum, wait) => sum + wait, performance.now());
    const outcome = queue.last.then(() => this.#repeat(notice, receiver, queue, givenUpAt));
    queue.last = outcome;
    return outcome;
  }

  /** Tries one delivery, and records its result for the warnings. */
  async attempt(notice: Notice, to: Receiver): Promise<Delivery> {
    const delivery = await deliver(notice, to).catch((error) => ({
      failure: messageOf(error),
      answer: '',
    }));
    if (delivery.failure === undefined) this.#failures.delete(keyOf(to));
    else this.#failures.set(keyOf(to), delivery.failure);
    return delivery;
  }

  /** A sentence for each of these receivers whose last delivery has failed. */
  warnings(receivers: readonly Receiver[]): readonly string[] {
    const failures = receivers.flatMap((to) => this.#failures.get(keyOf(to)) ?? []);
    return [...new Set(failures)].map((failure) => `notifications are failing: ${failure}`);
  }

  async #repeat(
    notice: Notice,
    receiver: () => Receiver | undefined,
    queue: Queue,
    givenUpAt: number,
  ): Promise<Outcome> {
    const isOverdue = () => performance.now() > givenUpAt;
    let waits = isOverdue() ? [] : this.#retryAfter;
    for (let to = receiver(); to !== undefined; to = receiver()) {
      queue.pause = new AbortController();
      const { signal } = queue.pause;
      const { failure, answer } = await this.attempt(notice, to);
      if (failure === undefined) return 'delivered';
      const [wait, ...later] = waits;
      if (wait === undefined) {
        this.failed += 1;
        this.#log.warn(
          `could not send the notification for event ${notice.number} (${notice.text}): ` +
            `${failure}${answer && `: ${answer}`}`,
        );
        return 'given-up';
      }
      await delay(wait, undefined, { ref: false, signal }).catch(() => {});
      if (!signal.aborted) waits = later;
      else if (isOverdue()) waits = [];
    }
    return 'dropped';
  }
}

function keyOf(to: Receiver): string {
  return to.kind === 'program' ? to.file : to.url;
}

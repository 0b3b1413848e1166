// Lets a daemon that cannot start yet wait: it logs the reason and continues when it can. If it ended instead,
// systemd would restart it within milliseconds, and give up after a few times.
import { isTemporary, messageOf } from '../base/caught-error.ts';
import type { Clock, Duration } from '../base/time.ts';
import { type LogSink, type SentenceLog, throttledLog } from '../log/log-throttle.ts';
import type { Notifier } from './systemd-notifier.ts';

/** The wait after each failed attempt. */
export const RETRY_EVERY: Duration = 500;

/**
 * After this long, systemd is told that the daemon is ready, although it still waits. Otherwise systemd would end it
 * after TimeoutStartSec, and delay the units that start after it. koi-runner, for one, needs no elector on its own
 * host.
 */
export const READY_AFTER: Duration = 5_000;

/** How often a waiting daemon reports to systemd. */
const NOTIFY_EVERY: Duration = 1_000;

/** The daemon was told to end while it waited. There is nothing to undo. */
export class WaitEnded extends Error {}

export interface StartWaitOptions {
  readonly clock: Clock;
  readonly log: LogSink;
  readonly notifier: Notifier | undefined;
}

/** Retries steps of a daemon's start after temporary errors, and reports the wait to the log and to systemd. */
export class StartWait {
  readonly #clock: Clock;
  readonly #log: SentenceLog;
  readonly #notifier: Notifier | undefined;
  #ended = false;
  #wake = (): void => {};

  constructor({ clock, log, notifier }: StartWaitOptions) {
    this.#clock = clock;
    this.#log = throttledLog(log, clock);
    this.#notifier = notifier;
  }

  /**
   * Repeats an attempt until it succeeds, or fails for a reason that needs an administrator. A failed attempt must
   * leave nothing behind. Rejects with `WaitEnded` after `end`.
   */
  async until<T>(attempt: () => T | Promise<T>): Promise<T> {
    const readyAt = this.#clock.now() + READY_AFTER;
    let hush = (): void => {};
    try {
      for (;;) {
        try {
          return await attempt();
        } catch (error) {
          if (!isTemporary(error)) throw error;
          const why = messageOf(error);
          this.#log.warn(`cannot start yet, and will keep trying: ${why}`);
          hush();
          hush = this.#keepNotifying(why, readyAt);
        }
        await this.#pause();
      }
    } finally {
      hush();
    }
  }

  /** Ends the current wait and all later ones. */
  end(): void {
    this.#ended = true;
    this.#wake();
  }

  async #pause(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.#clock.at(this.#clock.now() + RETRY_EVERY, resolve);
    this.#wake = resolve;
    if (!this.#ended) await promise;
    cancel();
    if (this.#ended) throw new WaitEnded('asked to shut down while waiting to start');
  }

  /**
   * Keeps reporting to systemd, even during an attempt: a name server can take half a minute. Returns a function that
   * stops it.
   */
  #keepNotifying(why: string, readyAt: number): () => void {
    const now = this.#clock.now();
    this.#notifier?.status(`waiting: ${why}`);
    if (now >= readyAt) this.#notifier?.ready();
    this.#notifier?.alive(now);
    let cancel = this.#clock.at(now + NOTIFY_EVERY, () => {
      cancel = this.#keepNotifying(why, readyAt);
    });
    return () => cancel();
  }
}

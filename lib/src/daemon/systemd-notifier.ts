// Reports the state of a daemon to systemd: ready, reloading, stopping, a status line, and a sign of life from its
// loop. Node cannot open a datagram socket in the Unix domain. Running systemd-notify for each message would cost a
// process, and would require that every child may report for the daemon. So the launcher (packaging/koi-daemon)
// connects the socket before it becomes Node, and a message is one write to a file descriptor.
import { writeSync } from 'node:fs';
import type { Duration, Instant } from '../base/time.ts';

/** How many signs of life are sent within systemd's time limit: two may be lost. */
const FEEDS_PER_WATCHDOG = 3;

type Environment = Record<string, string | undefined>;

/** Sends a message to systemd. Throws if that is not possible now. */
export type Notify = (text: string) => void;

/** Returns a `Notifier` that reports to systemd, or undefined if the launcher has passed no socket for that. */
export function connectNotifier(env: Environment = process.env, notify = notifyBy(env)) {
  return notify && new Notifier(notify, feedInterval(env));
}

/**
 * Returns a warning if systemd expects notifications that this process cannot send, because its launcher has not
 * started it. Otherwise ''.
 */
export function whyCannotNotify(env: Environment = process.env): string {
  if (env['NOTIFY_SOCKET'] === undefined || notifyBy(env) !== undefined) return '';
  return (
    'systemd expects notifications that this daemon can send only if it is started through its launcher: ' +
    'start /usr/sbin/koi-elector or /usr/sbin/koi-runner, or use Type=exec without WatchdogSec='
  );
}

/** Returns a function that writes to the socket that the launcher has passed, or undefined if there is none. */
function notifyBy(env: Environment): Notify | undefined {
  const descriptor = env['KOI_NOTIFY_DESCRIPTOR'] ?? '';
  return /^\d+$/.test(descriptor) ? (text) => writeSync(Number(descriptor), text) : undefined;
}

/** How often the watchdog needs a sign of life; undefined: it does not watch this process. */
function feedInterval(env: Environment): Duration | undefined {
  const microseconds = Number(env['WATCHDOG_USEC'] ?? '');
  if (!(microseconds > 0)) return undefined;
  if ((env['WATCHDOG_PID'] ?? String(process.pid)) !== String(process.pid)) return undefined;
  return microseconds / 1_000 / FEEDS_PER_WATCHDOG;
}

/** A daemon's connection to systemd. */
export class Notifier {
  readonly #notify: Notify;
  readonly #feedInterval: Duration | undefined;
  /**
   * The unsent messages by their keys. Writing never blocks, so messages that systemd cannot take now are sent later.
   */
  readonly #unsent = new Map<string, string>();
  #status = '';
  #fedAt: Instant = Number.NEGATIVE_INFINITY;

  constructor(notify: Notify, interval: Duration | undefined) {
    this.#notify = notify;
    this.#feedInterval = interval;
  }

  /** Reports that the daemon has started, or has finished reloading its configuration. */
  ready(): void {
    this.#unsent.delete('RELOADING');
    this.#unsent.delete('MONOTONIC_USEC');
    this.#say('READY', '1');
  }

  reloading(): void {
    this.#unsent.delete('READY');
    // Required by Type=notify-reload, which needs a newer systemd than koi's unit does.
    this.#unsent.set('MONOTONIC_USEC', String(process.hrtime.bigint() / 1_000n));
    this.#say('RELOADING', '1');
  }

  stopping(): void {
    this.#say('STOPPING', '1');
  }

  /** Reports the state of the daemon as one line for `systemctl status`. */
  status(text: string): void {
    if (text === this.#status) return;
    this.#status = text;
    this.#say('STATUS', text.replaceAll('\n', ' '));
  }

  /**
   * Feeds systemd's watchdog if that is due, and retries unsent messages. Called at each deadline of the daemon's loop,
   * which is often enough for the watchdog.
   */
  alive(now: Instant): void {
    if (this.#feedInterval !== undefined && now - this.#fedAt >= this.#feedInterval) {
      this.#fedAt = now;
      this.#unsent.set('WATCHDOG', '1');
    }
    if (this.#unsent.size > 0) this.#send();
  }

  #say(key: string, value: string): void {
    this.#unsent.set(key, value);
    this.#send();
  }

  #send(): void {
    const lines = [...this.#unsent].map(([key, value]) => `${key}=${value}`);
    try {
      this.#notify(lines.join('\n'));
      this.#unsent.clear();
    } catch {
      // systemd is too busy to read, or gone. The message is sent with the next deadline of the loop.
    }
  }
}

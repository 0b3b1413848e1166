// Waits that end when their task does, or after a time.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';

/** Returns the time of the monotonic clock, in milliseconds. */
export function now(): Instant {
  return performance.now();
}

/** Sleeps for `duration`. Rejects as soon as the signal aborts. */
export async function pause(duration: Duration, signal: AbortSignal): Promise<void> {
  await sleep(duration, undefined, { signal });
}

/** Returns the result of `work`, or rejects as soon as the signal aborts. The work itself continues. */
export function unlessAborted<Value>(work: Promise<Value>, signal: AbortSignal): Promise<Value> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}

/** The error for work that has not finished within its time limit. */
export class NoAnswer extends Error {
  constructor(limit: Duration) {
    super(
      `no answer within ${limit < 1_000 ? `${Math.round(limit)} ms` : `${Math.round(limit / 1_000)} s`}`,
    );
  }
}

/**
 * The longest single timer within a time limit. A pause of the whole host then uses up only one such part, and makes no
 * server look silent.
 */
const PART_MAX: Duration = 250;

/** Returns the result of `work`, or rejects with `NoAnswer` after `limit`. The work itself continues. */
export function within<Value>(limit: Duration, work: Promise<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    // After a pause of this process the timer is due first, although the answer may be waiting.
    const giveUp = () => setImmediate(() => reject(new NoAnswer(limit)));
    let timer: NodeJS.Timeout;
    const wait = (left: Duration): void => {
      timer =
        left > PART_MAX ? setTimeout(wait, PART_MAX, left - PART_MAX) : setTimeout(giveUp, left);
    };
    wait(limit);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** Waits for `work`, but no longer than `limit`. If the work fails after that, `onLateError` gets the error. */
export async function waitAtMost(
  limit: Duration,
  work: Promise<unknown>,
  onLateError: (error: unknown) => void,
): Promise<void> {
  await within(limit, work).catch((error) => {
    if (!(error instanceof NoAnswer)) throw error;
    work.catch(onLateError);
  });
}

/** Polls a condition, and resolves with whether it became true within `limit`. Rejects if the signal aborts. */
export async function becomesTrue(
  isSo: () => boolean | Promise<boolean>,
  { limit, signal, every = 5 }: { limit: Duration; signal: AbortSignal; every?: Duration },
): Promise<boolean> {
  const deadline = now() + limit;
  while (!(await isSo())) {
    if (now() >= deadline) return false;
    await pause(every, signal);
  }
  return true;
}

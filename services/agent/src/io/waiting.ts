// Waits that end when their task does, or after a time.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';

export function now(): Instant {
  return performance.now();
}

export async function pause(duration: Duration, signal: AbortSignal): Promise<void> {
  await sleep(duration, undefined, { signal });
}

/** Rejects as soon as the signal ends. The work itself continues. */
export function unlessAborted<Value>(work: Promise<Value>, signal: AbortSignal): Promise<Value> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}

export class NoAnswer extends Error {
  constructor(limit: Duration) {
    super(
      `no answer within ${limit < 1_000 ? `${Math.round(limit)} ms` : `${Math.round(limit / 1_000)} s`}`,
    );
  }
}

/** A limit is counted in such parts. A pause of the whole host then costs one part, and makes no server look silent. */
const partMax: Duration = 250;

/** Rejects with `NoAnswer` after the limit. The work itself continues. */
export function within<Value>(limit: Duration, work: Promise<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    // After a pause of this process the timer is due first, although the answer may be waiting.
    const giveUp = () => setImmediate(() => reject(new NoAnswer(limit)));
    let timer: NodeJS.Timeout;
    const wait = (left: Duration): void => {
      timer = left > partMax ? setTimeout(wait, partMax, left - partMax) : setTimeout(giveUp, left);
    };
    wait(limit);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** Whether something has become true within the limit. */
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

// Fails a test if something has not happened in time.
import type { Duration } from '@koi/lib/base/time';

/** Checks a time bound. Call it after a test's other assertions: those after a failure do not run. */
export function assertWithin(what: string, took: Duration, bound: Duration): void {
  // Also true for NaN, which a missing measurement gives.
  if (!(took <= bound)) throw new Error(`${what} took ${Math.ceil(took)} ms, over ${bound} ms`);
}

/**
 * The error for a wait that has timed out. The test ends before it can look for two masters, so `faults`, the signs
 * of two masters so far, come first.
 */
export function timeoutError(message: string, faults: readonly string[]): Error {
  return new Error(faults.length === 0 ? message : `${faults.join('; ')}; then ${message}`);
}

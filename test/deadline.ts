// Marks the only kind of failure that a pause of the machine can cause, and that may therefore get a second try.
import type { Duration } from '@koi/lib/base/time';

/** Something did not happen in time. Never throw it for something that must not happen at all. */
export class MissedDeadline extends Error {
  static {
    // On the prototype, so that the stack starts with this name. The stack is all that ava passes on.
    MissedDeadline.prototype.name = 'MissedDeadline';
  }
}

/** Checks a time bound. Call it after a test's other assertions: those after a failure do not run. */
export function assertWithin(what: string, took: Duration, bound: Duration): void {
  // Also true for NaN, which a missing measurement gives.
  if (!(took <= bound))
    throw new MissedDeadline(`${what} took ${Math.ceil(took)} ms, over ${bound} ms`);
}

/**
 * The error for a wait that has timed out. The test ends before it can look for two masters, so `faults` are the
 * signs of two masters so far. With any of them, the failure is more than a missed deadline.
 */
export function timeoutError(message: string, faults: readonly string[]): Error {
  if (faults.length === 0) return new MissedDeadline(message);
  return new Error(`${faults.join('; ')}; then ${message}`);
}

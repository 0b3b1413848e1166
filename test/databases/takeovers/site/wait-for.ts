// Waits for something that may never come, since that is a result of the run and no error.
import type { Duration } from '@koi/lib/base/time';
import { ignoreTimeout, until } from '@koi/lib/base/until.fixture';

/** No time is measured by these looks, and each may cost the leader a call. */
const LOOK_EVERY: Duration = 150;

/** Returns what `find` has found, or undefined if it finds nothing in time. */
export async function waitFor<Found>(
  patience: Duration,
  find: () => Promise<Found | undefined> | Found | undefined,
): Promise<Found | undefined> {
  return await until(find, { limit: patience, every: LOOK_EVERY }).catch(ignoreTimeout);
}

/** Throws if the work does not end in time. */
export async function within<Value>(
  patience: Duration,
  what: string,
  work: Promise<Value>,
): Promise<Value> {
  const { promise: overdue, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => reject(new Error(`waited in vain for ${what}`)), patience);
  try {
    return await Promise.race([work, overdue]);
  } finally {
    clearTimeout(timer);
  }
}

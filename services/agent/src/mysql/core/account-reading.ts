// What koi knows of a primary's accounts while it cannot read their table. The restore of a dump locks that table. The
// accounts stay as they are meanwhile, so the last reading counts for a while, but not for ever.
import type { Duration, Instant } from '@koi/lib/base/time';

/** The time for which a failure to read the accounts is not reported. A GRANT locks them for a moment. */
const BRIEF_LOCK_MAX: Duration = 2_000;

/** The time for which the last successful reading counts. */
const READING_AGE_MAX: Duration = 30_000;

export interface AccountReading {
  /** The users koi-HOST of the synchronous standbys, and when they were last read. */
  readonly users: readonly string[];
  readonly readAt: Instant;
  /** Why they cannot be read now. */
  readonly fault: { readonly since: Instant; readonly why: string } | undefined;
}

export const NO_READING: AccountReading = {
  users: [],
  readAt: Number.NEGATIVE_INFINITY,
  fault: undefined,
};

/**
 * Returns the last reading of the accounts with a failure to read them added. A repeated failure keeps its start time.
 */
export function afterFailure(before: AccountReading, why: string, now: Instant): AccountReading {
  return { ...before, fault: { since: before.fault?.since ?? now, why } };
}

/**
 * Returns the users koi-HOST that may confirm commits, or undefined if the last reading is too old. An empty list never
 * expires: it claims only that commits do not wait, which koi can see.
 */
export function confirmingUsers(
  { users, readAt }: AccountReading,
  now: Instant,
): readonly string[] | undefined {
  return users.length === 0 || now - readAt < READING_AGE_MAX ? users : undefined;
}

/**
 * Returns why the accounts cannot be read, or undefined if they can or the failure has only just started. `isLong`: the
 * failure has outlasted the last reading's validity.
 */
export function lastingFault({ fault }: AccountReading, now: Instant) {
  if (fault === undefined || now - fault.since < BRIEF_LOCK_MAX) return undefined;
  return { why: fault.why, isLong: now - fault.since >= READING_AGE_MAX };
}

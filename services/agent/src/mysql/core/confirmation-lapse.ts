// Tracks for how long a standby has failed to confirm commits. If its own account is refused, it follows as `koi`: it
// gets every commit, and confirms none. That is normal for a moment when it joins the hosts in sync. If it lasts,
// commits would wait in vain.
import type { Duration, Instant } from '@koi/lib/base/time';

/** A series of failures: when the first and the latest were seen. */
export interface Lapse {
  readonly since: Instant;
  readonly lastAt: Instant;
}

/** Whether a standby confirms commits. `untried`: the host need not confirm now, or nothing is known. */
export type Confirmation = 'works' | 'fails' | 'untried';

const LAPSE_MAX: Duration = 5_000;

/** Whether a series of failures has lasted too long to be transient. False if there is none. */
export function hasLasted(lapse: Lapse | undefined): boolean {
  return lapse !== undefined && lapse.lastAt - lapse.since >= LAPSE_MAX;
}

/**
 * Returns the period in which a standby has failed to confirm commits, updated with one observation, or undefined if
 * there is none. A host that has left the hosts in sync need not confirm any more, so a long lapse still counts for
 * `keptFor` after the last failure.
 */
export function nextLapse(
  before: Lapse | undefined,
  seen: Confirmation,
  keptFor: Duration,
  now: Instant,
): Lapse | undefined {
  if (seen === 'fails') return { since: before?.since ?? now, lastAt: now };
  if (seen === 'works' || before === undefined) return undefined;
  return hasLasted(before) && now - before.lastAt < keptFor ? before : undefined;
}

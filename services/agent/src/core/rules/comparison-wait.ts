// Counts for how long a standby has gone without a comparison (T5). Only the time with a working primary counts, so
// that the primary's failure does not make a standby less eligible.
import type { Duration, Instant } from '@koi/lib/base/time';

export interface ComparisonWait {
  readonly time: Duration;
  /** The time of the last comparison, from which `time` counts. */
  readonly madeAt: Instant | undefined;
  /** The time of the last observation, if it found a primary. */
  readonly countedAt: Instant | undefined;
}

export const NO_WAIT: ComparisonWait = { time: 0, madeAt: undefined, countedAt: undefined };

/**
 * The most that one observation adds. Observations are a second apart: in a longer gap this host's server was silent or
 * stopped, which other checks report.
 */
const STEP_MAX: Duration = 5_000;

/**
 * Returns the updated count of how long a standby has not been compared with its primary. The count grows only while
 * there is a primary, and restarts at zero after a new comparison (a changed `madeAt`).
 */
export function waitAfter(
  before: ComparisonWait,
  { madeAt, hasPrimary }: { readonly madeAt: Instant | undefined; readonly hasPrimary: boolean },
  now: Instant,
): ComparisonWait {
  const step = hasPrimary ? Math.min(now - (before.countedAt ?? now), STEP_MAX) : 0;
  return {
    time: madeAt === before.madeAt ? before.time + step : 0,
    madeAt,
    countedAt: hasPrimary ? now : undefined,
  };
}

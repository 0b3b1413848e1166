// How long koi waits for a server whose process stands still (T6).
import type { Duration } from '@koi/lib/base/time';
import type { Invocation } from '../../core/facts/invocation.ts';

/** A stalled server has failed this long after the first observation that it has not answered. */
export const STALL_MAX: Duration = 4_000;

/**
 * Added to the last timeout. An observation that ended just before the limit would be followed by a whole further one.
 */
const MARGIN: Duration = 20;

/**
 * Returns the timeout for the next query of a server whose process has been stalled for `stalledFor`. It shortens
 * `usual` to end just after the server counts as failed. From then on it is 0 for the calls that clean up after the
 * failure, and `usual` for others.
 */
export function timeoutDuringStall(
  { action, reason }: Pick<Invocation, 'action' | 'reason'>,
  stalledFor: Duration,
  usual: Duration,
): Duration {
  const left = STALL_MAX - stalledFor;
  if (left > 0) return Math.min(usual, left + MARGIN);
  // The status has given it up, and the next master waits for these scripts.
  const isGivenUp = action === 'failed' || (action === 'stop' && reason === 'failure');
  return isGivenUp ? 0 : usual;
}

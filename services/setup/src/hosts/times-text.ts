// Tells people what a set of protocol times costs.
import type { ProtocolTimes } from '@koi/lib/config/lost-lease-times';
import { failover } from '@koi/lib/config/timing-rules';

/** From the death of the master's host to the next promotion, as in "2.7 s". */
export function failoverTime(times: ProtocolTimes): string {
  // The number of electors matters only if the leader dies too.
  return `${(failover(times, 1).masterDies / 1_000).toFixed(1)} s`;
}

// Says how near this cluster has come to a failover for a master that was only slow, so that an administrator can judge
// whether its times are too short.
import { type Duration, describeDuration } from '@koi/lib/base/time';
import type { LeaseReserve } from '../facts/view.ts';
import type { ViewSource } from './view-source.ts';

/** The share of a lease below which its reserve counts as tight. */
const TIGHT_SHARE = 0.25;

/** Whether less than a quarter of a lease is left. */
export function isTight(left: Duration, lease: Duration): boolean {
  return left < TIGHT_SHARE * lease;
}

/**
 * Returns the closest that any runner has come to losing its lease: the least time that was left, where and when.
 * Undefined if no runner has reported that.
 */
export function leaseReserve({
  roster,
  options,
  wall,
}: Pick<ViewSource, 'roster' | 'options' | 'wall'>): LeaseReserve | undefined {
  const [lowest] = roster
    .all()
    .flatMap(({ name, report }) => (report?.leaseLow ? { runner: name, ...report.leaseLow } : []))
    .toSorted((a, b) => a.left - b.left || b.lowTime - a.lowTime);
  if (lowest === undefined) return undefined;
  const { runner, left, lowTime } = lowest;
  const lease = options.times.masterLease;
  const amount = `${left === 0 ? 'nothing' : describeDuration(left)} of ${describeDuration(lease)}`;
  const text = `at worst ${amount} was left, on ${runner} ${describeDuration(Math.max(0, wall - lowTime))} ago`;
  return { ...lowest, lease, tight: isTight(left, lease), text };
}

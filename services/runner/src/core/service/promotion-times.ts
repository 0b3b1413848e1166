// K2, K7: remembers how long an application's promotions have taken, and derives from that how long koi waits for the
// first pass of `status.master`.
import type { Duration } from '@koi/lib/base/time';
import type { PromotionTime } from '@koi/lib/protocol/report';
import type { Service } from './service.ts';
import { isApplication } from './user-services.ts';

/** How many promotions are remembered. */
const PROMOTIONS_KEPT = 8;

/** The short wait is this multiple of the longest remembered promotion, and at least `SHORT_WAIT_MIN`. */
const MARGIN = 5;
const SHORT_WAIT_MIN: Duration = 20_000;

/** Remembers the time of a promotion that has succeeded. */
export function notePromotion(service: Service, took: Duration): void {
  if (!isApplication(service)) return;
  service.promotionTimes = [...service.promotionTimes, Math.round(took)].slice(-PROMOTIONS_KEPT);
}

/**
 * Returns how long to wait for an application that koi is promoting, if its usual time is a fair guide. That holds for
 * a restart after a failure, and for a planned switchover, in which the leader sends the times of all hosts as
 * `planned`. A failover and a boot may need a recovery, and a restart on request may follow an upgrade.
 */
export function shortWaitOf(
  service: Service,
  planned: readonly PromotionTime[],
): Duration | undefined {
  const { name, check, restarts, comparison, promotionTimes } = service;
  if (check.stage !== 'starting' || check.promotingSince === undefined) return undefined;
  // It says that it is updating itself, or it may be a newer version than the one that was measured.
  if (check.isTemporary || comparison.differsFromPredecessor) return undefined;
  const sent = planned.filter((one) => one.service === name).map(({ longest }) => longest);
  const isPlanned = restarts.stage === 'none' && sent.length > 0 && !check.hasOverrun;
  // An optional service is restarted for ever, so it would never come up if it needed more time.
  const isRestart = restarts.stage === 'failed' && !service.isOptional;
  const times = [...promotionTimes, ...sent];
  if (times.length === 0 || !(isPlanned || isRestart)) return undefined;
  return Math.max(SHORT_WAIT_MIN, MARGIN * Math.max(...times));
}

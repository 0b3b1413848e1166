// The report of a change of master. The charter stores it apart from the timeline, which forgets its events sooner.
import type { Duration, WallTime } from '@koi/lib/base/time';
import type { LostLease } from '@koi/lib/protocol/report';

/** How many reports the charter keeps. */
export const REPORTS_MAX = 100;

/** How koi knows what has become of a service's data, and whether that is a loss: see `DataReport` in event.proto. */
export const LOSS_BY_REASON = {
  'in-sync': 'none',
  'handed-over': 'none',
  'same-server': 'none',
  asynchronous: 'possible',
  'copied-files': 'possible',
  'failed-check': 'possible',
  'unlogged-tables': 'possible',
  'not-replicated': 'possible',
  'checks-unknown': 'possible',
  'accept-loss': 'accepted',
  'may-lose': 'accepted',
} as const;

export type DataReason = keyof typeof LOSS_BY_REASON;

/** What a change of master has meant for the data of one service. */
export interface DataReport {
  readonly service: string;
  /** A later release may store other reasons. */
  readonly reason: DataReason;
  /** For `failed-check`: the check that had not passed on the last master. Otherwise empty. */
  readonly check: string;
}

/**
 * A change of master from one epoch to the next. All times come from the leaders' wall clocks.
 */
export interface FailoverView {
  /** The epoch that the change led to. 0 if there is none yet. */
  readonly epoch: number;
  /** The epoch that the change ended. 0 if there was none. */
  readonly fromEpoch: number;
  readonly from: string | undefined;
  readonly to: string | undefined;
  /** Whether an administrator wanted the change. Otherwise something failed. */
  readonly planned: boolean;
  /** S2: the old master had only suspended its primary, and continues. */
  readonly resumed?: true;
  readonly detectedAt: WallTime;
  /** When the old master was known to be down. Undefined if that is not known. */
  readonly demotedAt: WallTime | undefined;
  /** When the new master was chosen. Undefined if it has not been chosen yet. */
  readonly decidedAt: WallTime | undefined;
  /** When all services of the new master were promoted. Undefined if they are not yet. */
  readonly promotedAt: WallTime | undefined;
  /**
   * The time without a master: from the last sign of life, the detection or the demotion, whichever came first, to
   * the promotion. The preparation of a switchover does not count.
   */
  readonly gap: Duration | undefined;
  /**
   * After a lost lease: when the old master was down, and by what margin that was in time, as it measured itself.
   * Empty if it lost no lease, or has not reported yet.
   */
  readonly margin: string;
  /** The same for programs. */
  readonly lostLease?: LostLease;
  /** The numbers of the events from which this was reconstructed, in rising order. */
  readonly events: readonly number[];
  /** The group of services whose master changed. Absent for services in no group. */
  readonly group?: string;
  /** The text of the event that began the change. */
  readonly cause: string;
  /** Absent unless the leader that elected the new master has stored a report. */
  readonly data?: readonly DataReport[];
  /** The services that had failed on the new master when all others were promoted. Absent: none. */
  readonly leftOut?: readonly string[];
}

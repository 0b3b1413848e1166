// The options of an elector core: its part of the configuration. If the elector list or the protocol times change,
// the elector must be restarted (P1). Some other options may change while it runs.
import type { Duration } from '@koi/lib/base/time';
import type { ProtocolTimes } from '@koi/lib/config/lost-lease-times';

export type Times = ProtocolTimes;

export interface ListedElector {
  readonly name: string;
  readonly address: string;
  readonly priority: number;
}

/** The options that may change when the configuration is reloaded. */
export interface ChangeableOptions {
  /** How long a cluster's first leader waits for runners. */
  readonly initialPromotion: Duration;
  /** A runner that was silent for this long is forgotten. */
  readonly forgetAfter: Duration;
  /** A runner that failed this recently becomes master only if no other one can. */
  readonly promotionHold: Duration;
  /** If a takeover would take longer, koi is not READY. Absent: the default of `successor-time.ts`. */
  readonly takeoverLimit?: Duration | undefined;
}

export interface ElectorOptions extends ChangeableOptions {
  readonly name: string;
  /** Highest rank first: by priority, then by name. */
  readonly electors: readonly ListedElector[];
  readonly times: Times;
  /** P9: when a higher-ranked elector returns, it takes over from a leader that has a majority. */
  readonly preempt: boolean;
  /** The digest of the elector list and the protocol times (P1). */
  readonly digest: string;
  /** The digest of the protocol times alone, for runners (P1). */
  readonly timesDigest: string;
}

// What an elector tells the others about its host: what a takeover would need there, which counts for READY, and its
// notifications. No guarantee depends on it.
import type { Duration } from '@koi/lib/base/time';
import type { LinkFault } from '@koi/lib/protocol/link-fault';

/** Who can reach the HTTP listener. `unset`: it is off, or has its default address. */
export type HttpReach = 'unset' | 'local' | 'network';

export interface HostCondition {
  readonly http: HttpReach;
  /** Why a listener that is set is not open. Empty: it is. */
  readonly httpProblem: string;
  /** Why the elector could not store its next vote. Empty: no reason is known. */
  readonly diskProblem: string;
  /** The notifications that this elector sends or has sent. Absent if there are none. */
  readonly deliveries?: Deliveries | undefined;
  /** Whether it would notify nobody, although the administrator has not declined notifications. Absent: no. */
  readonly lacksReceiver?: boolean | undefined;
  /** Whether the elector is shutting down in order. Absent: no. */
  readonly stopping?: boolean | undefined;
  /** How long the last write of its record took. Absent: it was quick, or is long ago. */
  readonly slowWrite?: Duration | undefined;
  /** Which part of its protection against a lack of memory the host refuses, with the remedy. Absent: none. */
  readonly memoryProblem?: string | undefined;
  /** Why its time daemon may change the clock's rate too much, with the remedy. Absent: no reason is known. */
  readonly clockProblem?: string | undefined;
  /** The faults of its links to other electors. Absent: it knows of none. */
  readonly linkFaults?: readonly LinkFault[] | undefined;
}

/** The notifications of a leader that the charter may not have yet, by the numbers of their events. */
export interface Deliveries {
  readonly sending: readonly number[];
  readonly sent: readonly number[];
}

/** How many numbers each of these lists may have. */
export const DELIVERIES_MAX = 64;

// What a takeover would need of an elector's host. It counts for READY, and no rule of the protocol depends on it.

/** Who can reach the HTTP listener. `unset`: it is off, or has its default address. */
export type HttpReach = 'unset' | 'local' | 'network';

export interface HostCondition {
  readonly http: HttpReach;
  /** Why a listener that is set is not open. Empty: it is. */
  readonly httpProblem: string;
  /** Why the elector could not store its next vote. Empty: no reason is known. */
  readonly diskProblem: string;
}

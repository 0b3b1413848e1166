// What a daemon has found out about its links to the electors. It counts for READY, and no election depends on it.

/** A fault of the link from the reporting daemon to an elector. */
export interface LinkFault {
  readonly elector: string;
  /**
   * `cut`: the daemon has no stream to the elector. `stalled`: the same, but the elector's host accepts connections and
   * then stays silent. `small-only`: small messages pass, and large ones do not. `untested`: no test has passed
   * since the daemon started, and none of the other faults is proven yet.
   */
  readonly kind: 'cut' | 'stalled' | 'small-only' | 'untested';
}

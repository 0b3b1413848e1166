// Records when this runner came closest to the end of a lease. No decision depends on it: `koi-admin why` shows it.
import { type Instant, LONG_AGO, type WallTime } from '@koi/lib/base/time';
import type { LeaseLow } from '@koi/lib/protocol/report';
import type { LeaseRecord } from '../facts/record.ts';

export class LeaseGauge {
  /**
   * The least time that a lease had left at its renewal or end, and when that was. Undefined: nothing is measured yet.
   */
  low: LeaseLow | undefined;
  /** The epoch that is watched; 0: none. */
  #epoch = 0;
  #end: Instant = LONG_AGO;
  /**
   * Whether the watched lease was renewed. An epoch's first lease is not measured: it may answer a report that a
   * standby sent a second ago (P11).
   */
  #isRenewed = false;

  /** Updates `low` from the lease after a step. */
  refresh(
    { epoch, leaseEnd, ended, released, maintenance }: LeaseRecord,
    now: Instant,
    wall: WallTime,
  ): void {
    const isSame = epoch === this.#epoch;
    const hasChanged = isSame && (ended || leaseEnd > this.#end);
    if (hasChanged && this.#isRenewed) {
      const left = ended ? 0 : Math.max(0, Math.floor(this.#end - now));
      if (left === 0 || left < (this.low?.left ?? left + 1))
        this.low = { left, lowTime: Math.round(wall) };
    }
    this.#isRenewed = isSame && (this.#isRenewed || hasChanged);
    this.#epoch = ended || released >= epoch || maintenance.on ? 0 : epoch;
    this.#end = leaseEnd;
  }
}

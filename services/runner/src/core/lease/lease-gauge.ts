// Remembers when this runner was nearest to the end of a lease. Nothing is decided by that: `koi-admin why` shows it.
import { type Instant, LONG_AGO, type WallTime } from '@koi/lib/base/time';
import type { LeaseLow } from '@koi/lib/protocol/report';
import type { LeaseRecord } from '../facts/record.ts';

export class LeaseGauge {
  low: LeaseLow | undefined;
  /** The epoch that is watched; 0: none. */
  #epoch = 0;
  #end: Instant = LONG_AGO;
  /** An epoch's first lease says nothing: it may answer a report that a standby has sent a second ago (P11). */
  #isRenewed = false;

  /** Looks at the lease after a step. */
  look(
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

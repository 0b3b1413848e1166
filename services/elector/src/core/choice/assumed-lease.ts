// The leader's upper bound on how long the last master may still be promoted. Nobody else is elected before that time
// (M1, M2, M8). A bound only moves forward.
import { type Duration, type Instant, LONG_AGO, latest } from '@koi/lib/base/time';
import type { Charter } from '../facts/charter.ts';
import { downWithin, unknownDownWithin } from '../facts/lease-lengths.ts';
import type { Times } from '../facts/options.ts';
import { mayLackMaster } from './vacant-role.ts';

/** After this many elections in a row without a lease, each further election waits for a masterLease. */
export const ELECTIONS_IN_VAIN_MAX = 3;

/** One leader's bound on the master that it found or elected. */
export class AssumedLease {
  readonly #times: Times;
  /**
   * M2: when the last master is counted out, unless its lease is renewed. At first this is for a master that the new
   * leader may not know.
   */
  countedOutAt: Instant;
  /** The initial value of `countedOutAt`: when a master that this leader does not know is certainly down. */
  readonly #unknownDownAt: Instant;
  /** The epoch that this leader has elected and not leased yet. 0 if there is none. */
  #unleased = 0;
  /** The number of elections in a row that led to no lease. */
  #inVain = 0;
  /** M2: no election before this time, for any reason that keeps elected runners from getting a lease. */
  restsUntil: Instant = LONG_AGO;
  /** The last lease that this leader gave. Undefined before the first one. */
  lastLease: Duration | undefined;

  /** M2: the wait starts with the leader, and follows from the largest residue of the grants that made it leader. */
  constructor(times: Times, residue: Duration, startedAt: Instant) {
    this.#times = times;
    this.countedOutAt = startedAt + unknownDownWithin(residue, times);
    this.#unknownDownAt = this.countedOutAt;
  }

  /** M2: extends the bound for a lease that was just given. A renewal never shortens the bound. */
  renewed(duration: Duration, receivedAt: Instant): void {
    this.#unleased = 0;
    this.lastLease = duration;
    this.countedOutAt = latest(this.countedOutAt, receivedAt + downWithin(duration, this.#times));
  }

  /** M8: extends the bound when the master acknowledges the end of maintenance. It then has demoteGrace to be down. */
  acknowledged(receivedAt: Instant): void {
    this.countedOutAt = latest(this.countedOutAt, receivedAt + downWithin(0, this.#times));
  }

  /**
   * Ends the wait because the charter's last master is down. If there may be a later master, the initial bound applies.
   */
  freed(charter: Charter): void {
    this.countedOutAt = mayLackMaster(charter) ? this.#unknownDownAt : LONG_AGO;
  }

  /** Records an election. M2: until the new master gets its first lease, it can be counted out at once. */
  elected(epoch: number, now: Instant): void {
    this.#inVain = this.#unleased === 0 ? 0 : this.#inVain + 1;
    if (this.#inVain >= ELECTIONS_IN_VAIN_MAX) this.restsUntil = now + this.#times.masterLease;
    this.#unleased = epoch;
    this.lastLease = undefined;
  }

  /** Whether this leader has elected a master for the epoch, and has not given it a lease yet. */
  neverLeased(epoch: number): boolean {
    return this.#unleased === epoch && epoch !== 0;
  }
}

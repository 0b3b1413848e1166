// M18: remembers the last master that was alive while this runner ran.
import type { Duration, Instant } from '@koi/lib/base/time';

/** A leader also names a master that is dead, until it has counted it out. With every preset, that is over sooner. */
const PROOF_TIME: Duration = 30_000;

export class FollowedMaster {
  /** The epoch of that master. Undefined: there has been none. */
  epoch: number | undefined;
  /** What the first assignment has named. Each later master was elected while this runner ran. */
  #first: { readonly epoch: number | undefined; readonly at: Instant } | undefined;

  /** Notes the master that the last assignment has named, and when that assignment came. */
  hear(
    told: { readonly master?: string | undefined; readonly release: number } | undefined,
    at: Instant,
  ): void {
    if (told === undefined) return;
    // M7: the leader asks every other runner to release the epochs before the master's.
    const epoch = told.master === undefined ? undefined : told.release + 1;
    this.#first ??= { epoch, at };
    if (epoch !== this.#first.epoch || at - this.#first.at > PROOF_TIME)
      this.epoch = epoch ?? this.epoch;
  }
}

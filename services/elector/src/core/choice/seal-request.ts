// The leader's request to services that replicate: stop following the last master, and report what is on disk (D3).
// What they report holds until the request ends, since they take no more records until then.
import type { Duration, Instant } from '@koi/lib/base/time';

/** How long missing answers are expected before the leader says that it waits for a host. */
const SEAL_WAIT: Duration = 1_000;

export class SealRequest {
  readonly #term: number;
  #count = 0;
  #since: Instant | undefined;

  constructor(term: number) {
    this.#term = term;
  }

  /**
   * The number of the open request, or undefined if there is none, and services may follow the master. No request of
   * another leader has the same number.
   */
  get number(): number | undefined {
    return this.#since === undefined ? undefined : this.#term * 1_000_000 + this.#count;
  }

  /** Until when answers are expected. */
  get answersDueAt(): Instant {
    return (this.#since ?? 0) + SEAL_WAIT;
  }

  /** Opens a new request or ends the open one, if `isWanted` has changed. */
  update(isWanted: boolean, now: Instant): void {
    if (isWanted === (this.#since !== undefined)) return;
    this.#since = isWanted ? now : undefined;
    if (isWanted) this.#count += 1;
  }
}

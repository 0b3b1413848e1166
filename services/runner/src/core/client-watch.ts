// Decides when the holder of virtual addresses lists its clients, and when it wakes those of the last master. A client
// that waits for an answer sends nothing, so it would never learn that the address has moved.
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';

/**
 * The delays after a promotion at which clients are woken. A client's kernel answers only once in half a second, and a
 * router or a hosting provider may need many seconds to route that answer to this host.
 */
export const WAKES_AFTER: readonly Duration[] = [0, 600, 1_500, 4_000, 10_000, 30_000];

/** How often the master looks for new connections. */
export const LISTS_EVERY: Duration = 500;

/** The lease and the virtual addresses that this host holds, according to its latest report. */
export interface Holding {
  /** The epoch of the running lease; 0: there is none. */
  readonly epoch: number;
  /** The virtual addresses whose services are promoted. */
  readonly addresses: readonly string[];
}

/** `wake`: wake the previous master's clients. `list`: send this master's connections to the electors. */
export type ClientEffect = 'wake' | 'list';

export class ClientWatch {
  /** Undefined before the first input: a koi-runner that finds its addresses promoted wakes nobody. */
  #held: Holding | undefined;
  #wakesAt: readonly Instant[] = [];
  #listsAt: Instant = LONG_AGO;

  /**
   * Returns the actions that are due now. It is called for each report, and a master reports at each heartbeat, so it
   * needs no timer.
   */
  step(holding: Holding, now: Instant): readonly ClientEffect[] {
    const { epoch, addresses } = holding;
    const before = this.#held ?? holding;
    this.#held = holding;
    const isNew = (address: string) =>
      epoch !== before.epoch || !before.addresses.includes(address);
    if (addresses.some(isNew)) this.#wakesAt = WAKES_AFTER.map((after) => now + after);
    if (epoch === 0 || addresses.length === 0) return [];
    const later = this.#wakesAt.filter((at) => at > now);
    const wakes = later.length < this.#wakesAt.length;
    const lists = now >= this.#listsAt;
    this.#wakesAt = later;
    if (lists) this.#listsAt = now + LISTS_EVERY;
    return [...(wakes ? ['wake' as const] : []), ...(lists ? ['list' as const] : [])];
  }
}

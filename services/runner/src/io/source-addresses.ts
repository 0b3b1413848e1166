// Finds the addresses from which this host connects to the cluster's hosts. Their databases admit koi from these alone.
// The routes decide, so an address that leads to none of them, such as a container bridge's, is never among them.
import { isOfThisHost, plainAddress, sourceToward } from '@koi/lib/base/host-addresses';
import type { Duration, Instant } from '@koi/lib/base/time';
import { isLoopbackHost } from '@koi/lib/config/config-address';
import { type Member, SOURCES_MAX } from '@koi/lib/protocol/bulletin';

/** How soon a change of the routes is noticed. */
const LOOK_EVERY: Duration = 5_000;

const KERNEL = { sourceToward, isOfThisHost };

export class SourceAddresses {
  readonly #virtual: () => readonly string[];
  readonly #kernel: typeof KERNEL;
  #last: { readonly at: Instant; readonly targets: string } | undefined;
  #sources: readonly string[] = [];

  /** `virtual` returns the addresses that move between the hosts. */
  constructor(virtual: () => readonly string[], kernel = KERNEL) {
    this.#virtual = virtual;
    this.#kernel = kernel;
  }

  /** Returns the addresses for a report. Empty until the leader has named the hosts. */
  toward(members: readonly Member[], now: Instant): readonly string[] {
    const targets = members.map(({ address }) => address).filter((address) => address !== '');
    if (this.#last?.targets !== targets.join() || now - this.#last.at >= LOOK_EVERY) {
      this.#last = { at: now, targets: targets.join() };
      this.#sources = this.#look(targets);
    }
    return this.#sources;
  }

  #look(targets: readonly string[]): readonly string[] {
    const found = targets.flatMap((target) => this.#routeTo(target) ?? []);
    // A route may return to an earlier address, and a link that is down hides its addresses.
    const earlier = this.#sources.filter(
      (one) =>
        found.includes(one) || found.length < targets.length || this.#kernel.isOfThisHost(one),
    );
    const virtual = this.#virtual().map(plainAddress);
    const own = [...new Set([...found, ...earlier])].filter(
      (one) => !isLoopbackHost(one) && !virtual.includes(one),
    );
    return own.slice(0, SOURCES_MAX).toSorted();
  }

  #routeTo(target: string): string | undefined {
    try {
      return this.#kernel.sourceToward(target);
    } catch {
      // Without a route, nothing connects to that host, and the databases' own checks report that.
      return undefined;
    }
  }
}

// Tells each service group of this host how many services the others have: all share the time after a lost lease.
import type { Input } from '../core/facts/input.ts';
import type { ServiceDefinition } from '../core/facts/service-definition.ts';
import { loadOf } from '../core/service/takedown-capacity.ts';

type Feed = (input: Input) => void;

export class GroupLoads {
  readonly #loads = new Map<Feed, number>();

  /**
   * Updates the load of the group whose core has this feed. After a change, sends each group the loads of the others.
   */
  set(feed: Feed, services: readonly ServiceDefinition[]): void {
    const load = loadOf(services);
    if (load === (this.#loads.get(feed) ?? 0)) return;
    if (load === 0) this.#loads.delete(feed);
    else this.#loads.set(feed, load);
    for (const group of this.#loads.keys()) {
      const loads = [...this.#loads].flatMap(([other, its]) => (other === group ? [] : its));
      group({ kind: 'other-groups', loads });
    }
  }
}

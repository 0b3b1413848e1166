// M16: tells each group of a host which services the other groups use. A service that moves has the same unit, port and
// files in both groups, so the old group's stop would end what the new group has started.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Input } from '../facts/input.ts';
import type { RunnerRecord, ServiceRecord } from '../facts/record.ts';

type Feed = (input: Input) => void;

/** Whether a part of a service may run, or one of its scripts does. */
export function isInUse(service: Pick<ServiceRecord, 'state' | 'begun' | 'running'>): boolean {
  return service.state !== 'stopped' || service.begun || service.running !== undefined;
}

export class HostServices {
  readonly #used = new Map<string | undefined, readonly string[]>();
  readonly #feeds = new Map<string | undefined, Feed>();

  /** Adds a group, with the feed of its core and the record of the previous process. */
  join(group: string | undefined, feed: Feed, record: RunnerRecord | undefined): void {
    this.#feeds.set(group, feed);
    this.note(group, record);
    const services = this.#usedBesides(group);
    if (services.length > 0) feed({ kind: 'used-elsewhere', services });
  }

  /** Takes a group's newest record, which precedes the scripts that it names (M6). Undefined: the group has ended. */
  note(group: string | undefined, record: RunnerRecord | undefined): void {
    const used = (record?.services ?? []).filter(isInUse).map(({ definition }) => definition.name);
    if (deepEqual(used, this.#used.get(group) ?? [])) return;
    this.#used.set(group, used);
    for (const [other, feed] of this.#feeds) {
      if (other !== group) feed({ kind: 'used-elsewhere', services: this.#usedBesides(other) });
    }
  }

  #usedBesides(group: string | undefined): readonly string[] {
    return [...this.#used].flatMap(([other, services]) => (other === group ? [] : services));
  }
}

// Remembers how much each host has reported as being on its disk, so that a disk that was set back is noticed (D9). It
// outlasts the runners' sessions, and electors pass it on to each other. It changes too often to be stored.
import type { Report } from '@koi/lib/protocol/report';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import { promotionEpoch, type Role, storedServices } from '../facts/charter.ts';
import { DURABLE_POSITIONS_MAX, type DurablePosition } from '../facts/message.ts';

type KnownRole = Pick<Role, 'epoch' | 'promotedIn' | 'inSync' | 'runners' | 'values'>;

/** The positions of one group of services. */
export class DurablePositions {
  /** The highest position for each service, host and epoch. */
  readonly #positions = new Map<string, DurablePosition>();
  #epoch = 0;
  /** The services that the charter knew at the last call of `add`. */
  #stored: readonly string[] = [];
  readonly #overtaken = new Set<string>();

  get all(): readonly DurablePosition[] {
    return [...this.#positions.values()];
  }

  /**
   * Returns the lowest position that a host's service must have in the charter's epoch, or undefined if none is known.
   */
  of(host: string, service: string, role: KnownRole): string | undefined {
    return this.all
      .filter((one) => one.host === host && one.service === service && one.epoch <= role.epoch)
      .flatMap((one) => carriedInto(role, one)?.position ?? [])
      .toSorted(compareServiceData)
      .at(-1);
  }

  /** Records the positions in a runner's report. `role` is from this elector's charter. */
  note(host: string, { services }: Report, role: KnownRole): void {
    const told = services.flatMap(({ name: service, replication }) => {
      const { durable: position, durableEpoch: epoch = 0 } = replication ?? {};
      return position === undefined || epoch === 0 ? [] : { service, host, epoch, position };
    });
    this.add(told, role);
    this.#overtaken.delete(host);
  }

  /** Records a position that another elector has passed on. */
  learn(told: DurablePosition, role: KnownRole): void {
    const { host, service } = told;
    const before = this.of(host, service, role);
    this.add([told], role);
    if (this.of(host, service, role) !== before) this.#overtaken.add(host);
  }

  /** Whether another elector has heard a later report of this host than this elector has. */
  isOvertaken(host: string): boolean {
    return this.#overtaken.has(host);
  }

  /** Records positions. If the epoch has changed, first carries the known positions over into the new one. */
  add(told: readonly DurablePosition[], role: KnownRole): void {
    this.#dropForgotten(role);
    if (role.epoch !== this.#epoch) {
      const earlier = this.all;
      this.#epoch = role.epoch;
      this.#positions.clear();
      for (const one of earlier) this.#keep(carriedInto(role, one));
    }
    for (const one of told) this.#keep(carriedInto(role, one));
  }

  /**
   * D12: drops the positions of forgotten services. A new service of the same name may start in the same epoch, with
   * less data.
   */
  #dropForgotten(role: KnownRole): void {
    const stored = storedServices(role);
    const forgotten = this.#stored.filter((service) => !stored.includes(service));
    this.#stored = stored;
    if (forgotten.length === 0) return;
    for (const [key, { service }] of this.#positions) {
      if (forgotten.includes(service)) this.#positions.delete(key);
    }
  }

  /** Stores a position if it is higher than the known one, and there is room. */
  #keep(told: DurablePosition | undefined): void {
    if (told === undefined) return;
    const key = `${told.service} ${told.host} ${told.epoch}`;
    const known = this.#positions.get(key);
    if (known === undefined && this.#positions.size >= DURABLE_POSITIONS_MAX) return;
    if (known !== undefined && compareServiceData(known.position, told.position) >= 0) return;
    this.#positions.set(key, told);
  }
}

/**
 * Returns the position that a report of an earlier epoch still proves in the role's epoch, or undefined if it proves
 * none. The records beyond the one that the new master needed were never confirmed, or their loss was accepted. So a
 * rewind may remove them.
 */
function carriedInto(role: KnownRole, told: DurablePosition): DurablePosition | undefined {
  const { epoch, inSync, runners } = role;
  if (told.epoch >= epoch) return told;
  // S2: a resumed primary has kept all its records.
  if (told.epoch >= promotionEpoch(role)) return { ...told, epoch };
  const needed = inSync.find(({ service }) => service === told.service)?.needed?.data;
  if (needed === undefined || !runners.includes(told.host)) return undefined;
  const position = compareServiceData(needed, told.position) < 0 ? needed : told.position;
  return { ...told, epoch, position };
}

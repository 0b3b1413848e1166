// Exchanges values between this runner's services and the cluster. The runner sends a service's value with
// each report until the leader's bulletin contains it. By then, a majority of the electors has the value on disk.
import type { Bulletin, KeptValue, Member } from '@koi/lib/protocol/bulletin';
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';

export class BulletinSubscriber {
  #bulletin: Bulletin | undefined;
  /** The last value of each service, while this runner is master. */
  readonly #own = new Map<string, string>();
  /** Values that demote scripts have stored. They are sent once, with the next report. */
  readonly #fromDemote = new Map<string, string>();

  /** The number of the last bulletin; 0: none. */
  get number(): number {
    return this.#bulletin?.number ?? 0;
  }

  get bulletin(): Bulletin | undefined {
    return this.#bulletin;
  }

  get members(): readonly Member[] {
    return this.#bulletin?.members ?? [];
  }

  get inSync(): readonly InSyncSet[] {
    return this.#bulletin?.inSync ?? [];
  }

  /** The value that the scripts of each service see. A new value of this host counts before the cluster has it. */
  get values() {
    const known = new Map<string, { readonly value: string; readonly kept: boolean }>();
    for (const { service, text } of this.#bulletin?.values ?? [])
      known.set(service, { value: text, kept: true });
    for (const [service, value] of this.#own)
      known.set(service, { value, kept: known.get(service)?.value === value });
    return known;
  }

  /** The values that the cluster does not have yet. */
  get unsaved(): readonly KeptValue[] {
    const unsaved = [...this.values].filter(([, { kept }]) => !kept);
    const texts = unsaved.map(([service, { value }]) => [service, value] as const);
    const latest = new Map([...texts, ...this.#fromDemote]);
    return [...latest].map(([service, text]) => ({ service, text }));
  }

  /** Stores the leader's bulletin. Without a new one, the last one stays. */
  hear(bulletin: Bulletin | undefined): void {
    this.#bulletin = bulletin ?? this.#bulletin;
  }

  /** Sets the value of a service. It is sent with each report until the cluster has it. */
  keep(service: string, text: string): void {
    this.#own.set(service, text);
  }

  /** Sets a value from a demote script. It is sent only with the next report. */
  keepLast(service: string, text: string): void {
    this.#fromDemote.set(service, text);
  }

  /**
   * Drops the values of all other services. Otherwise the value of a removed service would come back as soon as the
   * cluster has forgotten it (D12).
   */
  keepOnlyOf(services: readonly { readonly name: string }[]): void {
    for (const service of this.#own.keys())
      if (!services.some(({ name }) => name === service)) this.#own.delete(service);
  }

  /** Drops the values of demote scripts, after a report has sent them. */
  reported(): void {
    this.#fromDemote.clear();
  }

  /** Drops this runner's values, because it is no longer master: those of the next master count. */
  handOver(): void {
    this.#own.clear();
  }
}

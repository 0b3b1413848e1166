// The addresses from which koi's accounts may log in. MariaDB and MySQL need an account for each of them.
import { isIP } from 'node:net';
import type { Invocation, Member } from '../../core/facts/invocation.ts';
import { plainAddress } from '../../io/needed-addresses.ts';
import { neighboursOf } from '../../io/neighbours.ts';
import type { Settings } from './settings.ts';

interface Orders {
  readonly invocation: Invocation;
  readonly settings: Settings;
}

export class AdmittedAddresses {
  readonly #instance: Orders;
  /** By the member's name and address: its other addresses. They are kept, since the kernel soon forgets them. */
  readonly #aliases = new Map<string, Set<string>>();

  constructor(instance: Orders) {
    this.#instance = instance;
  }

  /** Looks for further addresses from which the hosts connect. */
  async refresh(): Promise<void> {
    const { members } = this.#instance.invocation;
    for (const { name, address } of await neighboursOf(members)) {
      const member = members.find((one) => one.name === name);
      if (member) this.#aliasesOf(member).add(address);
    }
  }

  /** Whether the list for a host, or for all hosts, is complete. After a boot or an election it may not be. */
  areKnown(host?: string): boolean {
    const members = this.#named(this.#instance.invocation.members, host);
    return members.length > 0 && members.every(({ address }) => address !== '');
  }

  /** Returns the addresses of a host, or of all hosts, together with those in the setting `peer-addresses`. */
  of(host?: string): readonly string[] {
    const { invocation, settings } = this.#instance;
    const members = this.#named(invocation.members, host);
    const all = [
      ...[...members, ...this.#named(invocation.electors, host)].map(({ address }) => address),
      ...members.flatMap((member) => [...this.#aliasesOf(member)]),
      ...settings.peerAddresses,
    ];
    return [...new Set(all.filter((one) => isIP(one) !== 0).map(plainAddress))];
  }

  #named(all: readonly Member[], host: string | undefined): readonly Member[] {
    return all.filter(({ name }) => name === (host ?? name));
  }

  #aliasesOf({ name, address }: Member): Set<string> {
    return this.#aliases.getOrInsert(`${name} ${address}`, new Set());
  }
}

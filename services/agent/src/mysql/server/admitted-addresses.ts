// The addresses from which koi's accounts may log in. MariaDB and MySQL need an account for each of them.
import { isIP } from 'node:net';
import { plainAddress } from '@koi/lib/base/host-addresses';
import type { Invocation, Member } from '../../core/facts/invocation.ts';
import type { Settings } from './settings.ts';

interface Orders {
  readonly invocation: Pick<Invocation, 'members' | 'electors'>;
  readonly settings: Pick<Settings, 'peerAddresses'>;
}

export class AdmittedAddresses {
  readonly #instance: Orders;
  /** The hosts of the user koi's accounts, as they were last read from the server. */
  present: readonly string[] = [];

  constructor(instance: Orders) {
    this.#instance = instance;
  }

  /** Whether koi knows the address of a host, or of all hosts. After a boot or an election it may not. */
  areKnown(host?: string): boolean {
    const members = this.#named(host);
    return members.length > 0 && members.every(({ address }) => address !== '');
  }

  /** Returns the addresses of a host, or of all hosts, together with those in the setting `peer-addresses`. */
  of(host?: string): readonly string[] {
    const { invocation, settings } = this.#instance;
    const { members, electors } = invocation;
    const named = this.#named(host);
    // An elector that is no member is a witness, which has no server.
    const listed = electors.filter(({ name }) =>
      members.length === 0 ? name === (host ?? name) : named.some((one) => one.name === name),
    );
    // A host that has not reported its sources may be using any admitted address that is not another host's.
    const isSilent = named.some(({ address, sources }) => address !== '' && sources === undefined);
    const taken = addressesOf([...members, ...electors]);
    const unclaimed = isSilent ? this.present.filter((one) => !taken.includes(one)) : [];
    const all = [...addressesOf([...named, ...listed]), ...unclaimed, ...settings.peerAddresses];
    return [...new Set(all.filter((one) => isIP(one) !== 0).map(plainAddress))];
  }

  #named(host: string | undefined): readonly Member[] {
    return this.#instance.invocation.members.filter(({ name }) => name === (host ?? name));
  }
}

function addressesOf(hosts: readonly Member[]): readonly string[] {
  return hosts.flatMap(({ address, sources = [] }) => [address, ...sources]).map(plainAddress);
}

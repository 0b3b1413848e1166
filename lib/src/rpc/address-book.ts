// Remembers the addresses of the hosts' names, so that daemons find each other while name servers are slow or gone.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../base/caught-error.ts';
import { deepEqual } from '../base/deep-equal.ts';
import { replaceFile } from '../base/replace-file.ts';
import type { Duration } from '../base/time.ts';
import { readConfigText } from '../config/config-file.ts';

/** How long the resolver has before a remembered address is used. An attempt to connect may have only 125 ms. */
const LOOKUP_TIMEOUT: Duration = 30;

type Addresses = readonly string[];

/** Resolves a host name to all its IP addresses, by /etc/hosts and name servers. Rejects if it has none. */
export async function findAddresses(name: string): Promise<Addresses> {
  return (await lookup(name, { all: true })).map(({ address }) => address);
}

/** A cache of name lookups that answers when the resolver is slow or fails. */
export class AddressBook {
  readonly #ask: typeof findAddresses;
  readonly #known = new Map<string, Addresses>();
  /** A name has one lookup at a time, which outlasts the attempt that has begun it. */
  readonly #lookups = new Map<string, Promise<Addresses>>();
  #save = (): void => {};

  constructor(ask = findAddresses) {
    this.#ask = ask;
  }

  /**
   * Resolves a name: returns the resolver's answer if it is quick, or else the cached one. Rejects only if the lookup
   * fails and nothing is cached.
   */
  readonly find = async (name: string): Promise<Addresses> => {
    const fresh = this.#lookups.get(name) ?? this.#lookUp(name);
    const known = this.#known.get(name);
    if (known === undefined) return await fresh;
    return await Promise.race([fresh.catch(() => known), sleep(LOOKUP_TIMEOUT, known)]);
  };

  /** Loads a file that `keepIn` has written. A missing or damaged one only means that nothing is known. */
  async learnFrom(file: string): Promise<void> {
    const text = await readConfigText(file, { regularFileOnly: true }).catch(() => '');
    for (const [name = '', ...addresses] of text.split('\n').map((line) => line.split(' '))) {
      if (addresses.length > 0 && addresses.every(isIP)) this.#known.set(name, addresses);
    }
  }

  /** From now on, each change is written to this file, for the next process. */
  keepIn(file: string, warn: (text: string) => void): void {
    let written = Promise.resolve();
    const write = async () => {
      const lines = [...this.#known].map((entry) => `${entry.flat().join(' ')}\n`);
      await replaceFile(file, lines.join(''), {
        mode: 0o600,
        draft: `${file}.new`,
        isVolatile: true,
      });
    };
    this.#save = () => {
      written = written.then(write).catch((error) => {
        warn(`could not save the hosts' addresses for the next start: ${messageOf(error)}`);
      });
    };
  }

  #lookUp(name: string): Promise<Addresses> {
    const answer = this.#ask(name).then((addresses) => {
      const isNew = !deepEqual(addresses.toSorted(), this.#known.get(name)?.toSorted());
      this.#known.set(name, addresses);
      if (isNew) this.#save();
      return addresses;
    });
    const shared = answer.finally(() => this.#lookups.delete(name));
    this.#lookups.set(name, shared);
    return shared;
  }
}

/** The cache that all connections of a process share. */
export const addressBook = new AddressBook();

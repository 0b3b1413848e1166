// Limits the connections of each address, and how fast strangers open new ones. Established connections are never
// closed, so a flood only harms its sender.
import { isIPv4 } from 'node:net';
import type { Clock } from '../base/time.ts';
import { TokenBucket } from '../base/token-bucket.ts';
import * as limits from '../rpc/limits.ts';

/** How many addresses are remembered. Above that, strangers without a connection are forgotten. */
const ADDRESSES_MAX = 1_024;

interface Address {
  readonly bucket: TokenBucket;
  connections: number;
  /** Those of its connections that belong to people and programs, by certificate. */
  readonly clients: Map<string, number>;
  /** Whether a caller with a valid certificate has connected from here. */
  known: boolean;
}

export class ConnectionLimits {
  readonly #clock: Clock;
  readonly #addresses = new Map<string, Address>();
  readonly #strangers: TokenBucket;

  /** `expected`: the addresses of peers that will connect. They are known from the start. */
  constructor(clock: Clock, expected: readonly string[] = []) {
    this.#clock = clock;
    this.#strangers = new TokenBucket(limits.HANDSHAKES_OF_STRANGERS, clock.now());
    for (const address of expected) {
      this.prove(address);
      // The form of the address on a listener for both IPv4 and IPv6.
      if (isIPv4(address)) this.prove(`::ffff:${address}`);
    }
  }

  /** Counts a connection from an address until `release`. If it is refused, returns the limit that it exceeds. */
  admit(from: string): string | undefined {
    const now = this.#clock.now();
    const address = this.#address(from);
    const apart = [...address.clients.values()].reduce((sum, count) => sum + count, 0);
    if (address.connections - apart >= limits.CONNECTIONS_PER_ADDRESS_MAX) {
      return `${limits.CONNECTIONS_PER_ADDRESS_MAX} connections from this address are already open`;
    }
    // Known peers do not wait behind strangers.
    if (!address.bucket.take(now) || !(address.known || this.#strangers.take(now))) {
      return 'too many connections were opened within a second';
    }
    address.connections += 1;
    return undefined;
  }

  release(from: string): void {
    this.#address(from).connections -= 1;
  }

  /**
   * Counts an admitted connection for a certificate instead of its address. Returns the function to call at its end,
   * or undefined if the certificate has too many.
   */
  countApart(from: string, names: string): (() => void) | undefined {
    const { clients } = this.#address(from);
    const open = clients.get(names) ?? 0;
    if (open >= limits.CONNECTIONS_PER_ADDRESS_MAX) return undefined;
    clients.set(names, open + 1);
    return () => void clients.set(names, (clients.get(names) ?? 1) - 1);
  }

  /** Exempts an address from the limit on strangers, as after a caller there has shown a valid certificate. */
  prove(from: string): void {
    this.#address(from).known = true;
  }

  #address(from: string): Address {
    const found = this.#addresses.get(from);
    if (found !== undefined) return found;
    const bucket = new TokenBucket(limits.HANDSHAKES_PER_ADDRESS, this.#clock.now());
    const address = { bucket, connections: 0, clients: new Map(), known: false };
    if (this.#addresses.size >= ADDRESSES_MAX) {
      for (const [other, { connections, known }] of this.#addresses) {
        if (connections === 0 && !known) this.#addresses.delete(other);
      }
    }
    this.#addresses.set(from, address);
    return address;
  }
}

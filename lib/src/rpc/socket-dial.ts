// Opens the socket of one attempt to connect, and knows how far the attempt has come, for the text of its failure.
import { once } from 'node:events';
import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import type { Duration } from '../base/time.ts';
import { type Address, readAddress } from '../config/config-address.ts';
import { type DialTls, startClientTls } from '../tls/tls-dial.ts';
import { addressBook } from './address-book.ts';
import { type DialProgress, describeConnectError, describeTimeout } from './dial-error.ts';

const lookup: LookupFunction = (name, { all }, answer) => {
  addressBook.find(name).then(
    (addresses) => {
      const found = addresses.map((address) => ({ address, family: isIP(address) }));
      const [first = ''] = addresses;
      answer(null, all ? found : first, isIP(first));
    },
    (error: Error) => answer(error, []),
  );
};

export class SocketDial {
  /** Resolves when the socket is connected and has started TLS. Rejects with the reason as a sentence. */
  readonly ready: Promise<Socket>;
  readonly #ended = new AbortController();
  readonly #socket: Socket;
  /** Undefined for a socket file. */
  readonly #to: Address | undefined;
  #progress: DialProgress = 'begun';

  /** `address`: `host:port` or `unix:/path`. A socket file never uses `tls`. */
  constructor(address: string, tls: DialTls | undefined) {
    const path = /^unix:(\/.*)$/.exec(address)?.[1];
    const to = path === undefined ? readAddress(address) : undefined;
    if (typeof to === 'string') throw new Error(to);
    this.#to = to;
    this.#socket = connect(to === undefined ? { path: path ?? '' } : { ...to, lookup });
    // An error closes the socket. The attempt or the calls on the connection report that.
    this.#socket.on('error', () => {});
    this.#socket.once('lookup', () => {
      this.#progress = 'found';
    });
    this.ready = this.#open(to && tls);
  }

  /** This host's address on the connection; undefined: it uses a socket file, or is broken. */
  get localAddress(): string | undefined {
    return this.#socket.localAddress;
  }

  get isAccepted(): boolean {
    return this.#progress === 'connected';
  }

  describeTimeout(within: Duration): string {
    return describeTimeout(within, this.#to, this.#progress);
  }

  /** Closes the socket at once, at any stage. */
  end(): void {
    this.#ended.abort();
    this.#socket.destroy();
  }

  async #open(tls: DialTls | undefined): Promise<Socket> {
    await once(this.#socket, 'connect', { signal: this.#ended.signal }).catch((error: Error) => {
      throw new Error(describeConnectError(error, this.#to), { cause: error });
    });
    this.#progress = 'connected';
    if (tls === undefined) return this.#socket;
    return (await startClientTls(this.#socket, tls)).on('error', () => {});
  }
}

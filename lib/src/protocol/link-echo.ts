// Sends a large message to an elector and back. TCP delivers in order, so a message that the network drops would hold
// up all later ones. The echo therefore has a connection of its own, and never delays a heartbeat or a lease.
import { randomBytes } from 'node:crypto';
import { type EchoRequest, LinkService } from '@koi/gen/koi/link/v1/link_service_pb';
import type { Duration } from '../base/time.ts';
import { Connection, SilentServer } from '../rpc/client-connection.ts';
import type { DialTls } from '../tls/tls-dial.ts';

/**
 * This fills seven ordinary frames, or the largest jumbo frame. The bytes are random, so that a tunnel that compresses
 * cannot make them small.
 */
const ECHO_BYTES = 10 * 1024;

/**
 * `stuck-after-greeting`: the small messages of a new connection's handshake got through, but the echo did not.
 * `stuck`: the elector's host accepted the connection, but no answer came. `unknown`: no connection could be made, or
 * the call was refused.
 */
export type EchoResult = 'passed' | 'stuck-after-greeting' | 'stuck' | 'unknown';

/** The elector's side. */
export const echoService = {
  echo: async ({ padding }: Pick<EchoRequest, 'padding'>) => ({
    padding: padding.subarray(0, ECHO_BYTES),
  }),
};

export interface EchoOptions {
  readonly address: string;
  readonly tls: DialTls | undefined;
  /** The timeout for connecting, and again for the echo. */
  readonly within: Duration;
}

/** The caller's side. It keeps its connection for the next echo, because a handshake costs far more than an echo. */
export class LinkEcho {
  readonly #options: EchoOptions;
  #connection: Connection | undefined;
  /** Ends the attempt to connect, if one is under way. */
  #dialling: AbortController | undefined;

  constructor(options: EchoOptions) {
    this.#options = options;
  }

  /** Makes one attempt, and connects first if necessary. */
  async send(): Promise<EchoResult> {
    if (this.#connection?.isOpen) return this.#call(this.#connection, 'stuck');
    this.close();
    this.#dialling = new AbortController();
    const { signal } = this.#dialling;
    try {
      this.#connection = await Connection.dial(this.#options.address, { ...this.#options, signal });
    } catch (error) {
      // The daemon's own stream meets the same error when it connects, and logs it.
      return error instanceof SilentServer ? 'stuck' : 'unknown';
    }
    return this.#call(this.#connection, 'stuck-after-greeting');
  }

  /** Closes the connection. The next echo opens a new one. */
  close(): void {
    this.#dialling?.abort();
    this.#connection?.close();
    this.#connection = undefined;
  }

  async #call(connection: Connection, ifLate: EchoResult): Promise<EchoResult> {
    const signal = AbortSignal.timeout(Math.ceil(this.#options.within));
    try {
      await connection.client(LinkService).echo({ padding: randomBytes(ECHO_BYTES) }, { signal });
      return 'passed';
    } catch {
      if (!signal.aborted) return 'unknown';
      this.close();
      return ifLate;
    }
  }
}

// A runner's second connection to an elector, so that large messages do not delay its reports. It is opened by the
// first call, and only while the runner's stream to that elector is open.
import type { DescService } from '@bufbuild/protobuf';
import type { Duration, Instant } from '../base/time.ts';
import type { DialTls } from '../tls/tls-dial.ts';
import { Connection, type RpcClient } from './client-connection.ts';

const DIAL_MAX: Duration = 2_000;

export interface SideOptions {
  readonly address: string;
  readonly tls: DialTls | undefined;
  /** The runner's stream to the same elector. */
  readonly link: { readonly openedAt: Instant | undefined };
}

export class SideConnection<Service extends DescService> {
  readonly #service: Service;
  readonly #options: SideOptions;
  readonly #onClose: () => void;
  #connection: Promise<Connection> | undefined;
  /**
   * When the runner's stream was opened, as of the last call. A newer stream may mean that the elector has restarted.
   */
  #openedAt: Instant | undefined;

  constructor(service: Service, options: SideOptions, onClose = () => {}) {
    this.#service = service;
    this.#options = options;
    this.#onClose = onClose;
  }

  /** Whether the runner's stream to the elector is open. If that stream has changed, closes this connection too. */
  isReached(): boolean {
    const { openedAt } = this.#options.link;
    if (openedAt !== this.#openedAt) this.close();
    this.#openedAt = openedAt;
    return openedAt !== undefined;
  }

  /** Makes one call, and connects first if necessary. */
  async call<Answer>(
    limit: Duration,
    call: (client: RpcClient<Service>, signal: AbortSignal) => Promise<Answer>,
  ): Promise<Answer> {
    const { address, tls } = this.#options;
    this.#connection ??= Connection.dial(address, { within: DIAL_MAX, tls });
    try {
      const client = (await this.#connection).client(this.#service);
      return await call(client, AbortSignal.timeout(limit));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  close(): void {
    this.#connection?.then((open) => open.close()).catch(() => {});
    this.#connection = undefined;
    this.#onClose();
  }
}

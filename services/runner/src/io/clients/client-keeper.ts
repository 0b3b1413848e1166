// Stores a master's clients at one elector, and asks it for those of the last master. This has a connection of its own,
// so that no report waits behind a long list.
import { ClientListService } from '@koi/gen/koi/runner/v1/client_list_service_pb';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Client } from '@koi/lib/protocol/client-list';
import { clientsFromWire, clientsToWire } from '@koi/lib/protocol/wire-clients';
import { Connection, type RpcClient } from '@koi/lib/rpc/client-connection';
import type { DialTls } from '@koi/lib/tls/tls-dial';
import { ClientError, Status } from 'nice-grpc';

const CALL_MAX: Duration = 2_000;

export interface KeeperOptions {
  readonly address: string;
  readonly tls: DialTls | undefined;
  /** Undefined for the services in no group. */
  readonly group: string | undefined;
  /** The runner's stream to the same elector. */
  readonly link: { readonly openedAt: Instant | undefined };
}

/** The clients in an epoch. */
export interface Listing {
  readonly epoch: number;
  readonly clients: readonly Client[];
}

type Call<Answer> = (
  client: RpcClient<typeof ClientListService>,
  signal: AbortSignal,
) => Promise<Answer>;

export class ClientKeeper {
  readonly #options: KeeperOptions;
  #connection: Promise<Connection> | undefined;
  /** When the runner's stream had opened at the last call. After a new one, the elector may have restarted. */
  #openedAt: Instant | undefined;
  #kept: Listing | undefined;
  #isKeeping = false;

  constructor(options: KeeperOptions) {
    this.#options = options;
  }

  /** Sends the list unless the elector has it. */
  async keep(listing: Listing): Promise<void> {
    if (!this.#isReached() || this.#isKeeping || listing === this.#kept) return;
    this.#isKeeping = true;
    const { group = '' } = this.#options;
    const request = {
      group,
      epoch: BigInt(listing.epoch),
      clients: clientsToWire(listing.clients),
    };
    try {
      await this.#call((client, signal) => client.keepClients(request, { signal }));
      this.#kept = listing;
    } finally {
      this.#isKeeping = false;
    }
  }

  /** Fetches the clients that the elector has from before this epoch. Returns none if it is not connected. */
  async listBefore(epoch: number): Promise<readonly Client[]> {
    if (!this.#isReached()) return [];
    const request = { group: this.#options.group ?? '', epoch: BigInt(epoch) };
    const answer = await this.#call((client, signal) => client.listClients(request, { signal }));
    return clientsFromWire(answer?.clients ?? []);
  }

  close(): void {
    this.#connection?.then((open) => open.close()).catch(() => {});
    this.#connection = undefined;
    this.#kept = undefined;
  }

  /**
   * Whether the runner's stream to the elector is open. If that stream has changed, closes this class's connection too.
   */
  #isReached(): boolean {
    const { openedAt } = this.#options.link;
    if (openedAt !== this.#openedAt) this.close();
    this.#openedAt = openedAt;
    return openedAt !== undefined;
  }

  /**
   * Makes one call, and connects first if necessary. Returns undefined if the elector is of an earlier release without
   * this call.
   */
  async #call<Answer>(call: Call<Answer>): Promise<Answer | undefined> {
    const { address, tls } = this.#options;
    this.#connection ??= Connection.dial(address, { within: CALL_MAX, tls });
    try {
      const client = (await this.#connection).client(ClientListService);
      return await call(client, AbortSignal.timeout(CALL_MAX));
    } catch (error) {
      if (error instanceof ClientError && error.code === Status.UNIMPLEMENTED) return undefined;
      this.close();
      throw error;
    }
  }
}

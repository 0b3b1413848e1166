// Stores a master's clients at one elector, and asks it for those of the last master.
import { ClientListService } from '@koi/gen/koi/runner/v1/client_list_service_pb';
import type { Duration } from '@koi/lib/base/time';
import type { Client } from '@koi/lib/protocol/client-list';
import { clientsFromWire, clientsToWire } from '@koi/lib/protocol/wire-clients';
import { SideConnection, type SideOptions } from '@koi/lib/rpc/side-connection';

const CALL_MAX: Duration = 2_000;

export interface KeeperOptions extends SideOptions {
  /** Undefined for the services in no group. */
  readonly group: string | undefined;
}

/** The clients in an epoch. */
export interface Listing {
  readonly epoch: number;
  readonly clients: readonly Client[];
}

export class ClientKeeper {
  readonly #group: string;
  readonly #connection: SideConnection<typeof ClientListService>;
  #kept: Listing | undefined;
  #isKeeping = false;

  constructor(options: KeeperOptions) {
    this.#group = options.group ?? '';
    this.#connection = new SideConnection(ClientListService, options, () => {
      this.#kept = undefined;
    });
  }

  /** Sends the list unless the elector has it. */
  async keep(listing: Listing): Promise<void> {
    if (!this.#connection.isReached() || this.#isKeeping || listing === this.#kept) return;
    this.#isKeeping = true;
    const request = {
      group: this.#group,
      epoch: BigInt(listing.epoch),
      clients: clientsToWire(listing.clients),
    };
    try {
      await this.#connection.call(CALL_MAX, (client, signal) =>
        client.keepClients(request, { signal }),
      );
      this.#kept = listing;
    } finally {
      this.#isKeeping = false;
    }
  }

  /** Fetches the clients that the elector has from before this epoch. Returns none if it is not connected. */
  async listBefore(epoch: number): Promise<readonly Client[]> {
    if (!this.#connection.isReached()) return [];
    const request = { group: this.#group, epoch: BigInt(epoch) };
    const answer = await this.#connection.call(CALL_MAX, (client, signal) =>
      client.listClients(request, { signal }),
    );
    return clientsFromWire(answer.clients);
  }

  close(): void {
    this.#connection.close();
  }
}

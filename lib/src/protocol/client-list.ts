// The connections to a master's virtual addresses, which the next master wakes. The list is only a hint: it is bounded,
// is in no charter, and nothing waits for it.

/** Entries in a list of clients: one for each address of a client and each port that it uses on the master. */
export const CLIENTS_MAX = 1_024;

/** Connections in a list of clients. */
export const CLIENT_CONNECTIONS_MAX = 8_192;

/** The connections from one client to one port of a virtual address. */
export interface Client {
  readonly serverAddress: string;
  readonly serverPort: number;
  readonly address: string;
  readonly ports: readonly number[];
}

/** Collects connections, each one once. Those beyond the limits are left out. */
export class ClientList {
  /** Whether connections were left out. */
  isCut = false;
  readonly #clients = new Map<string, Omit<Client, 'ports'> & { readonly ports: Set<number> }>();
  #connections = 0;

  get clients(): readonly Client[] {
    return [...this.#clients.values()].map((one) => ({ ...one, ports: [...one.ports] }));
  }

  get connections(): number {
    return this.#connections;
  }

  add({ ports, ...ends }: Client): void {
    const key = `${ends.serverAddress} ${ends.serverPort} ${ends.address}`;
    const known = this.#clients.get(key) ?? { ...ends, ports: new Set<number>() };
    for (const port of ports) {
      if (known.ports.has(port)) continue;
      const isNew = !this.#clients.has(key);
      const isFull =
        this.#connections >= CLIENT_CONNECTIONS_MAX || (isNew && this.#clients.size >= CLIENTS_MAX);
      this.isCut ||= isFull;
      if (isFull) return;
      this.#clients.set(key, known);
      known.ports.add(port);
      this.#connections += 1;
    }
  }
}

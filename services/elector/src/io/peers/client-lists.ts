// Keeps the clients of each group's master in memory, for its successor to wake. The core does not know of them.
import type {
  KeepClientsRequest,
  ListClientsRequest,
} from '@koi/gen/koi/runner/v1/client_list_service_pb';
import type { Client } from '@koi/lib/protocol/client-list';
import { clientsFromWire, clientsToWire } from '@koi/lib/protocol/wire-clients';

/** How many epochs' lists are kept. One is too few: the newest may be that of the runner that asks. */
const EPOCHS_KEPT = 2;

interface EpochClients {
  readonly epoch: number;
  readonly clients: readonly Client[];
}

/**
 * Creates the gRPC service in which a master stores its clients' connections, and from which its successor fetches them
 * to wake these clients. The lists are in memory. To bound it, none is kept for a group that the charter lacks.
 */
export function createClientLists(hasGroup: (name: string) => boolean) {
  /** By group, the newest first. */
  const lists = new Map<string, readonly EpochClients[]>();
  return {
    async keepClients({ group, epoch, clients }: Omit<KeepClientsRequest, '$typeName'>) {
      const kept = { epoch: Number(epoch), clients: clientsFromWire(clients) };
      const others = (lists.get(group) ?? []).filter((one) => one.epoch !== kept.epoch);
      const all = [kept, ...others].sort((one, other) => other.epoch - one.epoch);
      lists.set(group, all.slice(0, EPOCHS_KEPT));
      for (const name of lists.keys()) if (name !== '' && !hasGroup(name)) lists.delete(name);
      return {};
    },
    async listClients({ group, epoch }: Omit<ListClientsRequest, '$typeName'>) {
      const found = lists.get(group)?.find((one) => one.epoch < epoch);
      return { clients: clientsToWire(found?.clients ?? []) };
    },
  };
}

// Checks a list of clients from another daemon, since its addresses and ports end up in packets.
import { isIP } from 'node:net';
import { koiError } from '../rpc/errors.ts';
import { type Client, ClientList } from './client-list.ts';

const isPort = (port: number) => port > 0 && port <= 0xffff;

/**
 * Validates a received list of client connections, and returns it without duplicates and cut to the limits. Throws
 * REQUEST_INVALID for a wrong address or port.
 */
export function clientsFromWire(wire: readonly Client[]): readonly Client[] {
  const list = new ClientList();
  for (const { serverAddress, serverPort, address, ports } of wire) {
    const family = isIP(address);
    const areAddresses = family !== 0 && family === isIP(serverAddress);
    if (!areAddresses || !isPort(serverPort) || !ports.every(isPort))
      throw koiError('REQUEST_INVALID', 'clients has an entry that is not a TCP connection');
    list.add({ serverAddress, serverPort, address, ports });
  }
  return list.clients;
}

/** Copies a list of client connections into the form of its protobuf message. */
export function clientsToWire(clients: readonly Client[]) {
  return clients.map((client) => ({ ...client, ports: [...client.ports] }));
}

// Reads from the kernel which clients are connected to some addresses of this host.
import { createReadStream, existsSync } from 'node:fs';
import { BlockList, isIPv4 } from 'node:net';
import { createInterface } from 'node:readline';
import { ESTABLISHED, parseHexAddress, parseSocketRow } from '@koi/lib/base/tcp-socket';
import { ClientList } from '@koi/lib/protocol/client-list';
import { readText } from '../process/text-file.ts';

const TABLES = ['/proc/net/tcp', '/proc/net/tcp6'];

/** A socket for both families shows an IPv4 client in this form. */
const MAPPED = /^0{16}(?:FFFF0000|0000FFFF)/;

/**
 * Returns the kernel's count of the TCP connections that this host has accepted, as text; empty if it cannot be read.
 * This costs far less than reading the socket tables, and needs no disk.
 */
export function acceptedConnections(): string {
  // The names of the counters, then their values. PassiveOpens is the sixth, and includes IPv6.
  return /^Tcp:(?: -?\d+){5} (\d+)/m.exec(readText('/proc/net/snmp'))?.[1] ?? '';
}

interface Reading extends Pick<ClientList, 'clients' | 'isCut'> {
  /** All rows of the tables, also those of other addresses and of closed connections. */
  readonly sockets: number;
}

/**
 * Lists the remote clients with established TCP connections to these local addresses. The kernel's tables may have a
 * million rows, so they are read in pieces, between which the lease is renewed.
 */
export async function clientsOf(addresses: readonly string[]): Promise<Reading> {
  const isOwn = createAddressMatcher(addresses);
  const list = new ClientList();
  let sockets = 0;
  for (const table of TABLES.filter((file) => existsSync(file))) {
    const input = createReadStream(table, { highWaterMark: 16_384 });
    for await (const row of createInterface({ input })) {
      sockets += 1;
      const { address, port, remoteAddress, remotePort, state } = parseSocketRow(row);
      // A client on this host ends with it.
      if (state !== ESTABLISHED || address === remoteAddress) continue;
      const serverAddress = textOf(address);
      if (!isOwn(serverAddress)) continue;
      const client = { address: textOf(remoteAddress), ports: [remotePort] };
      list.add({ serverAddress, serverPort: port, ...client });
    }
  }
  return { clients: list.clients, isCut: list.isCut, sockets };
}

/** Converts a hexadecimal address from the kernel's tables to its usual notation. */
function textOf(hex: string): string {
  return parseHexAddress(hex.replace(MAPPED, ''));
}

/**
 * Returns a function that tests whether an IP address is one of `addresses`. It compares values, because IPv6 has many
 * spellings of one address.
 */
export function createAddressMatcher(addresses: readonly string[]): (address: string) => boolean {
  const familyOf = (address: string) => (isIPv4(address) ? 'ipv4' : 'ipv6');
  const all = new BlockList();
  for (const address of addresses) all.addAddress(address, familyOf(address));
  return (address) => all.check(address, familyOf(address));
}

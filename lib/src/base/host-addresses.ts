// Asks the kernel about this host's IP addresses.
import { createSocket } from 'node:dgram';
import { isIPv6, SocketAddress } from 'node:net';
import { networkInterfaces } from 'node:os';

/** Returns an IP address in its shortest form. An IPv4 client of an IPv6 socket gets its IPv4 address. */
export function plainAddress(address: string): string {
  if (!isIPv6(address)) return address;
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '');
}

/** Whether one of this host's interfaces has the address now. */
export function isOfThisHost(address: string): boolean {
  const all = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  return all.some((one) => one.address === plainAddress(address));
}

/**
 * Returns the address from which this host would connect to an IP address. No packet is sent. Throws if there is no
 * route.
 */
export function sourceToward(address: string): string {
  const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
  try {
    socket.connectSync(9, address);
    return plainAddress(socket.address().address);
  } finally {
    socket.close();
  }
}

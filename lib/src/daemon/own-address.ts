// Finds the address on which an elector listens if it is listed by name. Debian's installer maps a host's own name to
// 127.0.1.1 in /etc/hosts. That is right for the host itself, but no other host can reach that address.
import { isIP } from 'node:net';
import type { Config } from '../config/config.ts';
import { hostOf, isLoopbackHost, readAddress } from '../config/config-address.ts';
import { addressBook } from '../rpc/address-book.ts';

export interface OwnAddress {
  readonly address: string;
  /** The problem with the name; empty: there is none. */
  readonly remark: string;
  /** Whether other hosts can reach the address, as far as this host knows. */
  readonly reachable: boolean;
}

/**
 * Returns the address on which this host's elector listens: usually `listen` itself. If that name resolves to loopback
 * although other hosts need it, the result has a remark, and with TLS the wildcard address. Rejects if the name cannot
 * be resolved yet.
 */
export async function findOwnAddress(
  config: Pick<Config, 'name' | 'electors' | 'tls'>,
  listen: string,
  find = addressBook.find,
): Promise<OwnAddress> {
  const plain: OwnAddress = { address: listen, remark: '', reachable: true };
  const read = readAddress(listen);
  if (typeof read === 'string' || isIP(read.host) !== 0 || isLoopbackHost(read.host)) return plain;
  const { host, port } = read;
  const [first = ''] = await find(host);
  if (!isLoopbackHost(first)) return plain;
  const others = config.electors.filter(({ name }) => name !== config.name);
  const local = await Promise.all(others.map(({ address }) => isHere(hostOf(address), find)));
  // All electors are on one host, so this is a trial.
  if (others.length > 0 && local.every(Boolean)) return plain;
  const remark = `${host} resolves to ${first} on this host, an address that no other host can reach`;
  if (typeof config.tls === 'object') {
    // Callers without a certificate of this cluster are refused on any address.
    const everywhere = isIP(first) === 6 ? '[::]' : '0.0.0.0';
    const address = `${everywhere}:${port}`;
    return { address, remark: `${remark}: its elector listens on ${address}`, reachable: true };
  }
  const remedy = `give ${host} its real address in /etc/hosts, or use IP addresses in \`electors\``;
  return { address: listen, remark: `${remark}: ${remedy}`, reachable: false };
}

/** Whether a host is a loopback address, or resolves to one. */
async function isHere(host: string, find: typeof addressBook.find): Promise<boolean> {
  if (isIP(host) !== 0 || isLoopbackHost(host)) return isLoopbackHost(host);
  const [first = ''] = await find(host).catch(() => []);
  return isLoopbackHost(first);
}

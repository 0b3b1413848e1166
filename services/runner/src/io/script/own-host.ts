// K1: connects to a port of this host, and never to another one. No name is looked up: a site's name or virtual address
// may still lead to the last master.
import { once } from 'node:events';
import { BlockList, connect, isIP, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';

const LOOPBACK = ['127.0.0.1', '::1'];

/** No address of this host accepts the connection. */
export class NoListener extends Error {}

/** Returns the host of a URL, without the brackets of an IPv6 address. */
export function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '');
}

/** Connects to the first address of this host that accepts it. `host`: a name, or the only address to try. */
export async function connectHere(
  host: string,
  port: number,
  signal: AbortSignal,
): Promise<Socket> {
  let reason = '';
  for (const address of addressesFor(host)) {
    const socket = connect({ host: address, port });
    try {
      await once(socket, 'connect', { signal });
      return socket;
    } catch (error) {
      socket.destroy();
      signal.throwIfAborted();
      reason ||= `${(error as NodeJS.ErrnoException).code}`;
    }
  }
  if (reason === '') throw new NoListener(`${host} is not an address of this host`);
  if (reason === 'ECONNREFUSED')
    throw new NoListener(`nothing is listening on port ${port} of this host`);
  throw new NoListener(`port ${port} of this host cannot be reached (${reason})`);
}

/**
 * Returns all addresses of this host, in the order in which a redirect tries them: those among `preferred` first. The
 * name of a site leads clients to the host's other addresses, so loopback comes last unless it is preferred.
 */
export function allAddresses(preferred: readonly string[]): readonly string[] {
  const first = preferred.filter((host) => isIP(host) !== 0 || host === 'localhost');
  const others = ownAddresses().filter((one) => !LOOPBACK.includes(one));
  return [
    ...new Set([...first.flatMap((host) => [...addressesFor(host)]), ...others, ...LOOPBACK]),
  ];
}

function* addressesFor(host: string): Iterable<string> {
  if (isIP(host) === 0 || host === '0.0.0.0' || host === '::') {
    yield* LOOPBACK;
    if (host !== 'localhost') yield* ownAddresses().filter((one) => !LOOPBACK.includes(one));
  } else if (host.startsWith('127.') || isOwnAddress(host)) {
    yield host;
  }
}

/** Returns the addresses that this host has now. Link-local ones would need their interface. */
function ownAddresses(): readonly string[] {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  return all.filter(({ scopeid }) => !scopeid).map(({ address }) => address);
}

/** Whether this host has an address, in whichever way it is written. */
function isOwnAddress(address: string): boolean {
  const familyOf = (one: string) => (isIP(one) === 6 ? 'ipv6' : 'ipv4');
  const own = new BlockList();
  for (const one of ownAddresses()) own.addAddress(one, familyOf(one));
  return own.check(address, familyOf(address));
}

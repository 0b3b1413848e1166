// Parses the hosts that `koi-setup pki init` gets (`b`, `b=10.0.0.2` or `b=10.0.0.2:42012`) and resolves names to
// addresses. koi.yaml gets the addresses, so that a cluster without its name server can still elect a leader.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIP, isIPv6 } from 'node:net';
import { NAME_PATTERN } from '@koi/lib/base/name-pattern';
import { hostOf, isLoopback, readAddress } from '@koi/lib/config/config-address';
import { findAddresses } from '@koi/lib/rpc/address-book';
import { misused, refused } from '@koi/lib/terminal/command-failure';

/** The electors' default port. */
const ELECTOR_PORT = 42_012;

/** A node from the command line. */
export interface WantedNode {
  readonly name: string;
  /** host:port; undefined: the name has to be resolved. */
  readonly address: string | undefined;
}

export interface ResolvedNode {
  readonly name: string;
  readonly address: string;
  /** Whether the name was resolved, so that ssh can use it too. */
  readonly known: boolean;
}

export interface Network {
  resolve(name: string): Promise<readonly string[]>;
  /** This host's source address for packets to another address. Sends nothing. */
  sourceTo(address: string): Promise<string>;
}

/** Throws if a text is not a valid name for a host, a user or a cluster. */
export function requireName(text: string): void {
  if (NAME_PATTERN.test(text)) return;
  const must =
    'use at most 64 letters, digits, dots, hyphens and underscores, and start with a letter or digit';
  throw misused(`"${text}" is not a valid name: ${must}`);
}

/**
 * Parses `NAME`, `NAME=ADDRESS` or `NAME=ADDRESS:PORT`. An address without a port gets the electors' default one.
 * Throws a usage error if the text is invalid.
 */
export function readNode(text: string): WantedNode {
  const [name = '', ...rest] = text.split('=');
  requireName(name);
  if (rest.length === 0) return { name, address: undefined };
  const written = rest.join('=');
  const bare = isIPv6(written) ? `[${written}]` : written;
  const portless = bare.startsWith('[') ? bare.endsWith(']') : !bare.includes(':');
  const address = portless ? `${bare}:${ELECTOR_PORT}` : bare;
  const fault = readAddress(address);
  if (typeof fault === 'string') throw misused(`${text}: ${fault}`);
  return { name, address };
}

/**
 * Returns all nodes with their host:port, and resolves the names of those that have no address yet. Throws if a name
 * does not resolve, or two nodes have the same address.
 */
export async function resolveNodes(
  wanted: readonly WantedNode[],
  network: Network = REAL_NETWORK,
): Promise<readonly ResolvedNode[]> {
  const found = await Promise.all(
    wanted.map(async ({ name, address }) => address ?? (await lookUp(name, network))),
  );
  // Debian's installer maps a host's own name to a loopback address, which other hosts cannot use.
  const others = found.filter((address) => address !== undefined);
  const placed: ResolvedNode[] = [];
  for (const [at, { name, address: given }] of wanted.entries()) {
    const address = found[at] ?? (await ownAddress(name, others, network));
    const first = placed.find((one) => one.address === address);
    if (first !== undefined) {
      const text = `${first.name} and ${name} have the same address, ${address}`;
      throw refused(text, `give its address too, as ${name}=ADDRESS`);
    }
    placed.push({ name, address, known: given === undefined });
  }
  return placed;
}

/** Adds the default port. IPv6 addresses get brackets. */
function withDefaultPort(host: string): string {
  return `${isIP(host) === 6 ? `[${host}]` : host}:${ELECTOR_PORT}`;
}

/** Resolves a name; undefined: it has only a loopback address, so it is this host. */
async function lookUp(name: string, network: Network): Promise<string | undefined> {
  const found = await network.resolve(name).catch(() => []);
  // Link-local addresses such as fe80::1 are useless without the name of an interface.
  const usable = found.filter((address) => !/^fe[89ab]/i.test(address));
  if (usable.length === 0) {
    throw refused(
      `this host cannot resolve the name ${name}`,
      `give its address too, as ${name}=ADDRESS`,
    );
  }
  return usable.map(withDefaultPort).find((address) => !isLoopback(address));
}

/** The address from which this host reaches the first of the other nodes that it can reach. */
async function ownAddress(name: string, others: readonly string[], network: Network) {
  for (const other of others) {
    const source = await network.sourceTo(hostOf(other)).catch(() => undefined);
    if (source !== undefined) return withDefaultPort(source);
  }
  throw refused(
    "koi cannot determine this host's address: " +
      `${name} resolves only to a loopback address, and this host has no route to any of the others`,
    `give its address too, as ${name}=ADDRESS`,
  );
}

/** Returns, as host:port, the address from which this host reaches the host:port `model`, with the port of `model`. */
export async function ownAddressLike(model: string): Promise<string> {
  const own = await REAL_NETWORK.sourceTo(hostOf(model));
  return `${isIPv6(own) ? `[${own}]` : own}${model.slice(model.lastIndexOf(':'))}`;
}

const REAL_NETWORK: Network = {
  resolve: findAddresses,
  async sourceTo(host) {
    const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
    socket.connect(ELECTOR_PORT, host);
    try {
      await once(socket, 'connect');
      return socket.address().address;
    } finally {
      socket.close();
    }
  },
};

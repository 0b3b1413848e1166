// The other addresses of hosts on the same link. A host with several may connect from another one than koi knows.
import { isIPv6 } from 'node:net';
import type { Member } from '../core/facts/invocation.ts';
import { textOf } from './owned-files.ts';
import { runProgram } from './programs.ts';
import { now } from './waiting.ts';

/** The milliseconds for which the IPv6 neighbours are cached, because listing them needs an external program. */
const LIST_AGE_MAX = 5_000;

/** An address, and its interface and hardware address. */
type Neighbour = readonly [address: string, place: string];

let listed: { readonly at: number; readonly neighbours: readonly Neighbour[] } | undefined;

function neighboursWithIPv4(): readonly Neighbour[] {
  const rows = (textOf('/proc/net/arp') ?? '').split('\n').slice(1);
  return rows.flatMap((row): readonly Neighbour[] => {
    const [address = '', , flags, hardware, , device] = row.split(/\s+/);
    return device === undefined || flags === '0x0' ? [] : [[address, `${device} ${hardware}`]];
  });
}

async function neighboursWithIPv6(): Promise<readonly Neighbour[]> {
  if (listed === undefined || now() - listed.at > LIST_AGE_MAX) {
    const { out } = await runProgram('ip', ['-6', 'neigh', 'show']);
    const rows = [...out.matchAll(/^(?!fe80:)(\S+) dev (\S+) lladdr (\S+)/gm)];
    listed = {
      at: now(),
      neighbours: rows.map(([, address = '', device, hardware]) => [
        address,
        `${device} ${hardware}`,
      ]),
    };
  }
  return listed.neighbours;
}

/**
 * Returns each IP address that shares a member's hardware address in the kernel's neighbour tables, with that member's
 * name.
 */
export async function neighboursOf(members: readonly Member[]): Promise<readonly Member[]> {
  const hasIPv6 = members.some(({ address }) => isIPv6(address));
  const neighbours = neighboursWithIPv4().concat(hasIPv6 ? await neighboursWithIPv6() : []);
  return members.flatMap(({ name, address }) => {
    const place = neighbours.find(([known]) => known === address)?.[1];
    return neighbours
      .filter(([, other]) => other === place)
      .map(([other]) => ({ name, address: other }));
  });
}

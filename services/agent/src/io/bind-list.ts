// Builds the list of addresses for a server that exits if it cannot bind one of them, or is given one twice: MariaDB,
// MySQL and Redis.
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { isIP, isIPv4 } from 'node:net';
import { plainAddress } from '@koi/lib/base/host-addresses';
import type { Duration } from '@koi/lib/base/time';
import { within } from './waiting.ts';

/** How long a start waits for the addresses of a name. The resolver needs 5 s to give up its first name server. */
const LOOKUP_MAX: Duration = 7_000;

/** An entry in a server's list of addresses. */
export interface BindEntry {
  readonly text: string;
  readonly isName: boolean;
  /** What the entry stands for, in the resolver's order. Empty for a name that cannot be resolved now. */
  readonly addresses: readonly string[];
}

async function addressesOfName(name: string, limit: Duration): Promise<readonly string[]> {
  if (name === 'localhost') return ['127.0.0.1'];
  // The callers report a name without addresses.
  const found = await within(limit, lookup(name, { all: true })).catch(() => []);
  return found.map(({ address }) => plainAddress(address));
}

/** Resolves the names in a server's configured addresses, and gives each IP address its usual spelling. */
export function resolveEntries(
  configured: readonly string[],
  limit = LOOKUP_MAX,
): Promise<readonly BindEntry[]> {
  return Promise.all(
    configured.map(async (text) => {
      const isName = isIP(text) === 0 && /^[\w.-]+$/.test(text);
      const literal = text.includes('%') ? text : plainAddress(text);
      return { text, isName, addresses: isName ? await addressesOfName(text, limit) : [literal] };
    }),
  );
}

/** Whether the kernel lets a program bind this address now. */
function isBindable(address: string): boolean {
  const socket = createSocket(isIPv4(address) ? 'udp4' : 'udp6');
  try {
    socket.bindSync({ address, port: 0 });
    return true;
  } catch {
    return false;
  } finally {
    socket.close();
  }
}

export interface BindChoice {
  /** Where the other hosts reach this one. */
  readonly own: readonly string[];
  /** Whether the server binds all addresses of a name, as MariaDB does. The others take one, and prefer IPv4. */
  readonly bindsAll: boolean;
  readonly canBind?: (address: string) => boolean;
}

export interface BindList {
  /** For each configured entry, what the server gets in its place. */
  readonly words: readonly (readonly string[])[];
  /** The addresses that the server will bind for all of them. */
  readonly addresses: readonly string[];
}

/**
 * Decides what a server gets for each of its configured entries. A name stays if it is certain what the server makes of
 * it. Otherwise koi gives the server addresses instead: the host's own if the name cannot be resolved.
 */
export function bindListOf(
  entries: readonly BindEntry[],
  { own, bindsAll, canBind = isBindable }: BindChoice,
): BindList {
  const bound = new Set<string>();
  const words = entries.map(({ text, isName, addresses }) => {
    const takesAny = bindsAll || !addresses.some(isIPv4);
    const candidates = takesAny ? addresses : addresses.filter(isIPv4);
    const usable = isName ? candidates.filter(canBind) : candidates;
    // The server's own error says best that the name is another host's.
    if (usable.length === 0 && addresses.length > 0) return [text];
    const chosen = usable.filter((one, index) => bindsAll || index === 0 || own.includes(one));
    const fresh = [...new Set(addresses.length > 0 ? chosen : own).difference(bound)];
    for (const one of fresh) bound.add(one);
    const isCertain = addresses.length > 0 && (bindsAll || candidates.length === 1);
    return isCertain && fresh.length === candidates.length ? [text] : fresh;
  });
  return { words, addresses: [...bound] };
}

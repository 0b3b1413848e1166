// Decides on which addresses a database server listens: those of its own configuration, and the few that koi needs.
import type { Instant } from '@koi/lib/base/time';
import { type Check, checkOf } from '../facts/check.ts';
import { countNetworkAddresses, listed } from './differences.ts';

/** The addresses that koi adds to a server's configuration. */
export interface NeededAddresses {
  /** Where the other hosts reach this one. */
  readonly own: readonly string[];
  /** Where clients connect, such as the group's virtual addresses. */
  readonly forClients: readonly string[];
}

/** What the kernel shows of a running server. */
export interface Sockets {
  /** The addresses on which it listens. */
  readonly bound: readonly string[];
  /** The addresses of this host to which its clients are connected. */
  readonly used: readonly string[];
}

/** Whether a server with these addresses in its configuration can be reached only from its own host. */
export function isLocalOnly(configured: readonly string[]): boolean {
  return countNetworkAddresses(configured) === 0;
}

/** Whether a server that listens on these addresses can be reached at `address`. */
export function covers(addresses: readonly string[], address: string): boolean {
  const wildcards = address.includes(':') ? ['::', '::*'] : ['0.0.0.0'];
  return addresses.some((one) => [address, '*', ...wildcards].includes(one));
}

/** Whether clients reach a primary at one of the group's addresses, on which this standby does not listen. */
export function missesClients(
  standby: readonly string[],
  primary: readonly string[],
  clientAddresses: readonly string[] = [],
): boolean {
  return clientAddresses.some((one) => covers(primary, one) && !covers(standby, one));
}

/**
 * Returns the addresses that koi adds to the configured ones. Only a server that is local by its configuration gets the
 * clients' addresses: any other list is somebody's choice.
 */
export function addedAddresses(
  configured: readonly string[],
  { own, forClients }: NeededAddresses,
): readonly string[] {
  const needed = new Set([...own, ...(isLocalOnly(configured) ? forClients : [])]);
  return [...needed].filter((address) => !covers(configured, address));
}

/** Whether a running server listens on all addresses, although its next start will open only a few. */
export function isWiderThanNeeded(configured: readonly string[], { bound }: Sockets): boolean {
  return isLocalOnly(configured) && (bound.includes('0.0.0.0') || bound.includes('::'));
}

/**
 * Names a pending change that only closes addresses. `koi-setup apply` restarts a server that lacks an address, but not
 * one that has too many: that would lock out their clients.
 */
export function narrower(setting: string): string {
  return `a narrower ${setting}`;
}

/** How a running server differs from one that koi would start now. */
export interface ListeningReport {
  readonly pending: readonly string[];
  readonly checks: readonly Check[];
}

/**
 * Compares a running server's sockets with the addresses that it should have, and warns of the clients that its next
 * start would lock out. `setting` is the name under which the server's configuration lists addresses.
 */
export function judgeListening(
  setting: string,
  configured: readonly string[],
  needed: NeededAddresses,
  sockets: Sockets,
  now: Instant,
): ListeningReport {
  // The server has only just started, or has ended.
  if (sockets.bound.length === 0) return { pending: [], checks: [] };
  const added = addedAddresses(configured, needed);
  const isWider = isWiderThanNeeded(configured, sockets);
  const lacks = added.some((one) => !isLocalOnly([one]) && !covers(sockets.bound, one));
  const closing = sockets.used.filter((one) => !isLocalOnly([one]) && !added.includes(one));
  const warning =
    `clients are connected to ${listed(closing, 3)}, where the server will no longer listen after its next restart. ` +
    `To keep that address, list it in ${setting}, together with localhost and any virtual address`;
  return {
    pending: lacks ? [setting] : isWider ? [narrower(setting)] : [],
    checks:
      isWider && closing.length > 0 ? [checkOf('keeps-clients', 'warning', warning, now)] : [],
  };
}

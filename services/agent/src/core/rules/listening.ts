// Decides on which addresses a database server listens: those of its own configuration, and the few that koi needs.
import type { Instant } from '@koi/lib/base/time';
import { LISTENING_CHECKS } from '@koi/lib/protocol/listening-checks';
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
 * clients' addresses: any other list is somebody's choice. `resolved`: what the configured entries stand for.
 */
export function addedAddresses(
  configured: readonly string[],
  { own, forClients }: NeededAddresses,
  resolved = configured,
): readonly string[] {
  const needed = new Set([...own, ...(isLocalOnly(configured) ? forClients : [])]);
  return [...needed].filter((address) => !covers(resolved, address));
}

/** Whether a running server listens on all addresses, although its next start will open only a few. */
function isWiderThanNeeded(configured: readonly string[], { bound }: Sockets): boolean {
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
  /** Whether its next start will close an address. */
  readonly isWider: boolean;
}

/** What decides the addresses of a server's next start. */
export interface NextStart {
  /** The name under which the server's configuration lists addresses. */
  readonly setting: string;
  readonly configured: readonly string[];
  /** For each configured entry, the addresses that it stands for. */
  readonly resolved: readonly (readonly string[])[];
  /** For each configured name, those of its addresses that this host has. */
  readonly named: readonly (readonly string[])[];
  readonly needed: NeededAddresses;
  /** All addresses to which the group's services send clients. */
  readonly ofGroup: readonly string[];
  /** The command that restarts the servers. */
  readonly restart: string;
}

/** Returns the checks of a server that still listens at `spare`, and has had clients at `used`. */
function closingChecks(
  { setting, restart, ofGroup }: NextStart,
  spare: readonly string[],
  used: readonly string[],
  now: Instant,
): readonly Check[] {
  const listing = `list it in ${setting} on each host, together with localhost and any virtual address`;
  const keeping = (addresses: readonly string[]) =>
    addresses.every((one) => ofGroup.includes(one))
      ? `set for-databases: true in its virtual-ip service, or ${listing}`
      : listing;
  const clients =
    `clients have connected to ${listed(used, 3)}, where the server will no longer listen after its next restart ` +
    `or reboot. To keep that address, ${keeping(used)}`;
  const open =
    `the server listens on ${listed(spare, 3)}, which is not meant for the databases, until its next restart. ` +
    `If its clients need that address, ${keeping(spare)}. Otherwise run ${restart} to close it`;
  return [
    ...(used.length > 0 ? [checkOf(LISTENING_CHECKS.clients, 'warning', clients, now)] : []),
    ...(spare.length > 0 ? [checkOf(LISTENING_CHECKS.open, 'warning', open, now)] : []),
  ];
}

/**
 * Compares a running server's sockets with the addresses that it should have. Warns of an application's address on
 * which it listens, and of the clients that its next start would lock out.
 */
export function judgeListening(next: NextStart, sockets: Sockets, now: Instant): ListeningReport {
  const { setting, configured, needed } = next;
  const { bound } = sockets;
  // The server has only just started, or has ended.
  if (bound.length === 0) return { pending: [], checks: [], isWider: false };
  const resolved = next.resolved.flat();
  const added = addedAddresses(configured, needed, resolved);
  const isMissing = (one: string) => !isLocalOnly([one]) && !covers(bound, one);
  const lacks =
    [...added, ...next.named.flat().filter((one) => needed.own.includes(one))].some(isMissing) ||
    next.named.some((all) => all.length > 0 && all.every(isMissing));
  const hasWildcard = isWiderThanNeeded(configured, sockets);
  // A name without an answer may stand for any address.
  const isCertain = next.resolved.every((all) => all.length > 0);
  const closes = (one: string) =>
    isCertain && !isLocalOnly([one]) && !covers([...resolved, ...added], one);
  const spare = next.ofGroup.filter(
    (one) => closes(one) && (hasWildcard ? covers(bound, one) : bound.includes(one)),
  );
  const used = sockets.used.filter((one) => (hasWildcard ? closes(one) : spare.includes(one)));
  const isWider = hasWildcard || spare.length > 0;
  return {
    pending: lacks ? [setting] : isWider ? [narrower(setting)] : [],
    checks: closingChecks(next, spare, used, now),
    isWider,
  };
}

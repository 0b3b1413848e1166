// Finds the addresses on which koi needs a server to listen, and lets the server bind those that its host lacks.
import { lookup } from 'node:dns/promises';
import { isIPv6 } from 'node:net';
import { hostname } from 'node:os';
import { isOfThisHost, plainAddress, sourceToward } from '@koi/lib/base/host-addresses';
import type { Duration } from '@koi/lib/base/time';
import type { Invocation } from '../core/facts/invocation.ts';
import { addedAddresses, isLocalOnly, type NeededAddresses } from '../core/rules/listening.ts';
import { type BindList, bindListOf, resolveEntries } from './bind-list.ts';
import type { Task } from './database.ts';
import { textOf } from './owned-files.ts';
import { within } from './waiting.ts';

/** How long a start waits for the address of an elector that koi.yaml lists by name. */
const LOOKUP_MAX: Duration = 1_000;

/** Returns the address from which this host would connect to another one, which may be given by its name. */
export async function sourceTowardHost(host: string): Promise<string> {
  return sourceToward((await within(LOOKUP_MAX, lookup(host))).address);
}

/**
 * Returns the addresses at which the other hosts may reach this one. The one that the leader names can still change
 * after the server's start. So this adds all that koi-runner may report: the host's address in the list of electors, or
 * else those from which the host connects to them.
 */
async function ownAddresses({ host, members, electors }: Invocation): Promise<readonly string[]> {
  const listed = electors.find(({ name }) => name === host)?.address ?? '';
  // An elector without a route or an address does not connect this host to the cluster.
  const sources = isOfThisHost(listed)
    ? [listed]
    : await Promise.all(electors.map(({ address }) => sourceTowardHost(address).catch(() => '')));
  const named = members.find(({ name }) => name === host)?.address ?? '';
  return [named, ...sources.filter((one) => !isLocalOnly([one]))].filter((one) => one !== '');
}

/**
 * Returns the loopback addresses of this host's own name, such as Debian's 127.0.1.1. A client on this host that lists
 * the hosts by their names connects there.
 */
async function loopbackOfOwnName(): Promise<readonly string[]> {
  // A name without an address has no clients.
  const found = await within(LOOKUP_MAX, lookup(hostname(), { all: true })).catch(() => []);
  return found
    .map(({ address }) => address)
    .filter((address) => address.startsWith('127.') && address !== '127.0.0.1');
}

/** Returns the addresses that koi adds to a server's configuration. */
export async function neededAddresses(invocation: Invocation): Promise<NeededAddresses> {
  const [own, loopback] = await Promise.all([ownAddresses(invocation), loopbackOfOwnName()]);
  return {
    own: own.map(plainAddress),
    forClients: [...invocation.clientAddresses.map(plainAddress), ...loopback],
  };
}

/**
 * Has root allow programs to bind addresses that this host does not have, if one of the server's `addresses` moves with
 * the master. A standby could not listen on it otherwise. Returns the addresses that the server can bind.
 */
export async function bindableAmong(
  addresses: readonly string[],
  { clientAddresses, groupAddresses = [] }: Invocation,
  task: Task,
): Promise<readonly string[]> {
  const absent = groupAddresses.filter((one) => !isOfThisHost(one));
  const movable = [...clientAddresses, ...absent].map(plainAddress);
  const refused: string[] = [];
  for (const address of addresses.filter((one) => movable.includes(plainAddress(one)))) {
    const family = isIPv6(address) ? 'ipv6' : 'ipv4';
    const isAllowed = textOf(`/proc/sys/net/${family}/ip_nonlocal_bind`)?.trim() === '1';
    if (isAllowed || (await task.asRoot('allow-nonlocal-bind', family))) continue;
    task.say(
      `the server cannot listen on ${address}, because koi cannot set net.${family}.ip_nonlocal_bind to 1: ` +
        'set that sysctl, or let the server listen on all addresses',
    );
    refused.push(address);
  }
  return addresses.filter((address) => !refused.includes(address));
}

/** The addresses with which a server starts: its configured entries, and those that koi adds to them. */
export interface StartAddresses extends BindList {
  readonly added: readonly string[];
  /** The configured addresses that move with the master, and that the kernel does not let a standby bind. */
  readonly refused: readonly string[];
}

/**
 * Returns the addresses for the start of MariaDB, MySQL or Redis, each of them once. `bindsAll`: the server binds all
 * addresses of a name.
 */
export async function startAddresses(
  configured: readonly string[],
  bindsAll: boolean,
  invocation: Invocation,
  task: Task,
): Promise<StartAddresses> {
  // These come first, because lookups that hang keep later ones waiting.
  const [entries, needed] = await Promise.all([
    resolveEntries(configured),
    neededAddresses(invocation),
  ]);
  const resolved = entries.flatMap(({ addresses }) => addresses);
  const bindable = await bindableAmong(resolved, invocation, task);
  for (const { text } of entries.filter(({ addresses }) => addresses.length === 0))
    task.say(
      `${text} in the server's configuration cannot be resolved, so the server listens on this host's address instead`,
    );
  const list = bindListOf(entries, { own: needed.own, bindsAll });
  const refused = resolved.filter((one) => !bindable.includes(one));
  const added = addedAddresses(configured, needed, list.addresses);
  return { ...list, refused, added: await bindableAmong(added, invocation, task) };
}

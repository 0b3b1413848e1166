// The recipe for virtual addresses: it finds their interface, and refuses an address that a host has.

import { BlockList, isIPv4 } from 'node:net';
import { textIn } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import {
  type Listener,
  listenAdviceFor,
  purposeIn,
  requireListeners,
  restartAdvice,
  servesDatabases,
  withoutPrefix,
} from './address-listeners.ts';
import { busiestHostOf, listeningOf, siteOf } from './address-purpose.ts';
import type { Obstacles } from './obstacles.ts';
import {
  installSteps,
  newcomersOf,
  type Recipe,
  type Situation,
  type Target,
} from './service-recipe.ts';
import { missingSetting, textInForce } from './typed-settings.ts';

function contains(network: string, address: string): boolean {
  const [start = '', length] = network.split('/');
  const familyOf = (one: string) => (isIPv4(one) ? 'ipv4' : 'ipv6');
  const list = new BlockList();
  list.addSubnet(start, Number(length), familyOf(start));
  return list.check(address, familyOf(address));
}

function interfacesOf({ inventory }: Target) {
  return Object.entries(inventory.interfaces ?? {});
}

function describeInterfaces(host: Target): string {
  const all = interfacesOf(host).map(([name, networks]) => [name, ...networks].join(' '));
  return `${host.name} has ${all.join(', ')}`;
}

/**
 * Returns the interface on which every host is in the network of the address. Throws unless it has the same name on
 * all.
 */
function findInterface(targets: readonly Target[], address: string): string {
  const names = targets.map(
    (host) => interfacesOf(host).find(([, all]) => all.some((one) => contains(one, address)))?.[0],
  );
  const [name] = names;
  if (name !== undefined && names.every((one) => one === name)) return name;
  throw refused(
    [
      `koi found no interface that has the same name on all hosts and is in the network of ${address}`,
      ...targets.map(describeInterfaces),
    ].join('\n'),
    'correct the address, or name the interface with interface=NAME',
  );
}

function requireUnused(host: Target, addresses: readonly string[]): void {
  const own = interfacesOf(host).flatMap(([, networks]) => networks.map(withoutPrefix));
  const taken = addresses.find((address) => own.includes(address));
  if (taken === undefined) return;
  throw refused(
    `the address ${taken} is already in use on ${host.name}`,
    'choose an unused address, or remove this one from the program that added it',
  );
}

/**
 * Throws if the provider's `environment-file` is missing on all hosts. koi-setup would otherwise generate a password
 * for it, as it does for a database.
 */
function requireCredentials({ draft: { settings }, targets }: Situation): void {
  const file = textIn(settings, 'environment-file');
  if (file === '' || targets.some(({ inventory }) => file in inventory.passwords)) return;
  throw refused(
    `${file} is missing or empty on all hosts`,
    "put the provider's credentials in that file on one host, with mode 600",
  );
}

/**
 * Throws unless each address is a /32 or /128, because BIRD announces the whole network of each address on its
 * interface.
 */
function requireSingleAddresses(networks: readonly string[]): void {
  const wide = networks.find((one) => !one.endsWith(isIPv4(withoutPrefix(one)) ? '/32' : '/128'));
  if (wide !== undefined)
    throw refused(
      `${wide} would announce a whole network`,
      'use /32 for a single address, or /128 for IPv6',
    );
}

/** Throws if a standby's server could not listen on the addresses, which its host does not have. */
function requireNonlocalBind(
  { name, inventory }: Target,
  addresses: readonly string[],
  { kind }: Listener,
): void {
  const needed = addresses.map((one) => `net.${isIPv4(one) ? 'ipv4' : 'ipv6'}.ip_nonlocal_bind`);
  const locked = inventory.lockedSysctls?.find((sysctl) => needed.includes(sysctl));
  if (locked !== undefined)
    throw refused(
      `${kind.title} could not listen on the address, because koi cannot set the sysctl ${locked} on ${name}`,
      'set it to 1 from outside the container',
      `or set \`${kind.allAddresses}\` on all hosts and run \`koi-admin restart\``,
    );
}

/**
 * Returns the part of the `add-service` plan that is specific to a virtual address: its interface, packages and advice.
 * Records obstacles, such as an address that a host already has.
 */
export function addressRecipe(situation: Situation, obstacles: Obstacles): Recipe {
  const { draft, listeners, unasked } = situation;
  const { agent, settings } = draft;
  const networks = textInForce(agent, settings, 'addresses').split('\n');
  const addresses = networks.map(withoutPrefix);
  const [address = ''] = addresses;
  if (address === '') throw missingSetting(agent, 'addresses');
  const usesBgp = textInForce(agent, settings, 'bgp-sessions') !== '';
  if (usesBgp) requireSingleAddresses(networks);
  const name =
    textIn(settings, 'interface') || (usesBgp ? 'lo' : findInterface(situation.targets, address));
  const newcomers = newcomersOf(situation);
  const site = siteOf(situation);
  const purposeful = { ...settings, ...site?.settings };
  if (newcomers.length > 0) {
    obstacles.try(() => requireCredentials(situation));
    obstacles.try(() => requireListeners(listeners, purposeful, draft, true));
  }
  for (const host of newcomers) {
    obstacles.try(() => requireUnused(host, addresses), host);
    if (!interfacesOf(host).some(([one]) => one === name))
      obstacles.add(
        refused(`${host.name} has no interface named ${name}`, describeInterfaces(host)),
        host,
      );
  }
  const local = listeners.find(({ server }) => server.isLocalOnly);
  if (local !== undefined && servesDatabases(purposeful, draft))
    for (const host of newcomers)
      obstacles.try(() => requireNonlocalBind(host, addresses, local), host);
  const { unfinished, advice = [] } = local ? listeningOf(local, purposeful, situation) : {};
  const edits =
    purposeIn(settings).forDatabases === false ? [] : listenAdviceFor(listeners, addresses);
  return {
    first: busiestHostOf(situation),
    unfinished,
    found: { interface: name, ...site?.settings },
    preparation: newcomers.flatMap((host) => installSteps(host)),
    remarks: [...unasked, ...(site ? [site.remark] : [])],
    advice: [...advice, ...restartAdvice(edits, draft)],
    connection: addresses.join(', '),
  };
}

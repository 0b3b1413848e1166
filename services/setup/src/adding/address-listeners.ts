// Judges whether a database's servers would answer at a virtual address, whichever of the two is added first.
import { isIP, isIPv6 } from 'node:net';
import { groupOption } from '@koi/lib/base/group-name';
import { parseBoolean } from '@koi/lib/config/config-value';
import { type AddressPurpose, isForDatabases } from '@koi/lib/services/client-addresses';
import { type FoundServer, listIn, textIn, type Written } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { DATABASE_KINDS, type DatabaseKind } from './database-kinds.ts';
import type { Draft } from './service-draft.ts';

/** A database server on one host, which clients may need to reach at a virtual address. */
export interface Listener {
  readonly host: string;
  readonly kind: DatabaseKind;
  readonly server: FoundServer;
}

/** Returns the address without its prefix length: `192.0.2.10` for `192.0.2.10/32`. */
export function withoutPrefix(network: string): string {
  return network.replace(/\/.*/, '');
}

function listensOn({ server: { bind = ['*'] } }: Listener, address: string): boolean {
  const fitting = ['*', address, ...(isIPv6(address) ? ['::', '::*'] : ['0.0.0.0'])];
  return bind.some((one) => fitting.includes(one.replace(/^-/, '')));
}

/** Whether the server binds to a host name other than localhost. That name may resolve to the virtual address. */
function hasHostName({ server: { bind = [] } }: Listener): boolean {
  return bind.some((one) => isIP(one) === 0 && one !== 'localhost' && /[a-z]/i.test(one));
}

/**
 * Returns a sentence for each server that does not listen on all of the addresses, with the configuration line to
 * write.
 */
export function listenAdviceFor(
  listeners: readonly Listener[],
  addresses: readonly string[],
): readonly string[] {
  return listeners
    .filter((listener) => !addresses.every((address) => listensOn(listener, address)))
    .map(({ host, kind, server: { bind = [], bindPlace = 'its configuration' } }) => {
      const cause = `On ${host}, ${kind.title} listens only on ${bind.join(', ') || 'its socket'}`;
      return `${cause}: to use a virtual address, set \`${kind.allAddresses}\` in ${bindPlace} on that host`;
    });
}

/**
 * Returns the advice to make these configuration edits and then type `koi-admin restart`. Empty if there are no edits.
 */
export function restartAdvice(edits: readonly string[], { group }: Draft): readonly string[] {
  if (edits.length === 0) return [];
  return [
    ...edits.map((edit) => `${edit}.`),
    `Then run \`koi-admin restart${groupOption(group)}\`.`,
  ];
}

/** Returns the agents of all services in the new service's group, its own included. */
function agentsIn({ others, group, agent }: Draft): readonly string[] {
  const neighbours = others.filter((one) => one.group === group);
  return [agent.name, ...neighbours.map(({ written }) => textIn(written, 'agent'))];
}

/** Returns what the settings of an address say about its purpose. */
export function purposeIn(address: Written): AddressPurpose {
  const flag = (name: string) => parseBoolean(textIn(address, name));
  return { forDatabases: flag('for-databases'), foreignListener: flag('foreign-listener') };
}

/** Whether the databases of the new service's group have to listen on the address with these settings. */
export function servesDatabases(address: Written, draft: Draft): boolean {
  return isForDatabases(purposeIn(address), agentsIn(draft));
}

/**
 * Throws if the address's check `has-listener` would fail on a host, since koi would never be READY. `address`: the
 * settings of that service. `isManaged`: koi runs the servers already.
 */
export function requireListeners(
  listeners: readonly Listener[],
  address: Written,
  draft: Draft,
  isManaged: boolean,
): void {
  if (!servesDatabases(address, draft) || purposeIn(address).foreignListener) return;
  const agents = agentsIn(draft).filter((name) => name in DATABASE_KINDS);
  const addresses = listIn(address, 'addresses').map(withoutPrefix);
  const mayAnswer = (one: Listener) =>
    hasHostName(one) || addresses.some((wanted) => listensOn(one, wanted));
  const deaf = [...Map.groupBy(listeners, ({ host }) => host).values()].filter(
    (ofHost) => ofHost.length === agents.length && !ofHost.some(mayAnswer),
  );
  if (deaf.length === 0) return;
  throw refused(
    [
      `clients would be refused at ${addresses.join(', ')}`,
      ...listenAdviceFor(deaf.flat(), addresses),
    ].join('\n'),
    isManaged
      ? `then run \`koi-admin restart${groupOption(draft.group)}\` on one host, and run this command again`
      : 'then run this command again, which restarts the servers',
    'if the address is meant for another program, give it the setting for-databases=false',
  );
}

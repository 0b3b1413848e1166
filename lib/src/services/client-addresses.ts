// Finds the addresses to which the services of a group send clients, and decides which are meant for its databases.
import { isIP } from 'node:net';
import { agentNameOf } from '../settings/agent-folders.ts';
import { hasRole } from '../settings/shipped-agents.ts';
import type { ScriptSettings } from './service-description.ts';
import type { FolderEntry } from './service-place.ts';

type Entries = readonly Pick<FolderEntry, 'place'>[];

/** The settings in which an address's service says whom it is for. Undefined: not set. */
export interface AddressPurpose {
  readonly forDatabases?: boolean | undefined;
  readonly foreignListener?: boolean | undefined;
}

/**
 * Whether a group's databases have to listen on an address. `agents`: those of all services in the group. Unless a
 * setting decides, any sign of an application, even its files, means that the address may be a public one.
 */
export function isForDatabases(
  { forDatabases, foreignListener }: AddressPurpose,
  agents: readonly string[],
): boolean {
  const isHarmless = (agent: string) => hasRole(agent, 'database', 'pooler', 'address', 'job');
  return forDatabases ?? (foreignListener !== true && agents.every(isHarmless));
}

/** Returns the values of those entries of a list setting that have the form `name=value`. */
function valuesOf(name: string, list = ''): readonly string[] {
  const entries = list.split('\n').filter((entry) => entry.startsWith(`${name}=`));
  return entries.map((entry) => entry.slice(name.length + 1));
}

/** Returns each service's settings. A service that is a single executable has none. */
function settingsIn(entries: Entries): readonly (ScriptSettings | undefined)[] {
  return entries.map(({ place }) => (place.kind === 'directory' ? place.settings : undefined));
}

/** Returns the name of a service's agent. An OCF agent for an IP address counts as `virtual-ip`. */
function kindOf(settings: ScriptSettings | undefined): string {
  const agent = settings === undefined ? '' : agentNameOf(settings);
  const resource = settings?.variables['KOI_SET_RESOURCE_AGENT'] ?? '';
  return agent === 'ocf' && /\/(IPaddr2?|IPv6addr)$/.test(resource) ? 'virtual-ip' : agent;
}

function purposeOf(settings: ScriptSettings | undefined): AddressPurpose {
  const flag = (name: string) => {
    const value = settings?.variables[name];
    return value ? value === 'yes' : undefined;
  };
  return {
    forDatabases: flag('KOI_SET_FOR_DATABASES'),
    foreignListener: flag('KOI_SET_FOREIGN_LISTENER'),
  };
}

/** Whether a server can bind the address. A link-local one would need its interface. */
function isBindable(address: string): boolean {
  return isIP(address) !== 0 && !/^fe80:/i.test(address);
}

function virtualAddressesIn(settings: ScriptSettings | undefined): readonly string[] {
  if (settings === undefined || kindOf(settings) !== 'virtual-ip') return [];
  const { KOI_SET_ADDRESSES: networks, KOI_SET_PARAMETERS: parameters } = settings.variables;
  return [
    ...(networks?.match(/\S+(?=\/)/g) ?? []),
    ...['ip', 'ipv6addr'].flatMap((name) => valuesOf(name, parameters)),
  ].filter(isBindable);
}

/** Returns the addresses that these services move between the hosts, whomever they are for. */
export function virtualAddressesOf(entries: Entries): readonly string[] {
  return settingsIn(entries).flatMap(virtualAddressesIn);
}

/** Whether clients can want nothing but a database from a group with these agents. */
function hasOnlyDatabases(agents: readonly string[]): boolean {
  return agents.every((agent) => hasRole(agent, 'database', 'address'));
}

/**
 * Returns the ports of the databases of which one must listen at the addresses of the service with these settings.
 * Empty if clients may want another service there.
 */
export function serverPortsOf(entries: Entries, address: ScriptSettings): readonly string[] {
  const all = settingsIn(entries);
  const { forDatabases = hasOnlyDatabases(all.map(kindOf)) } = purposeOf(address);
  const databases = forDatabases ? all.filter((one) => hasRole(kindOf(one), 'database')) : [];
  return databases.map((one) => one?.variables['KOI_SET_PORT'] ?? '');
}

/** Returns the addresses that a group's DNS names have for `host`. */
function publishedAddressesOf(entries: Entries, host: string): readonly string[] {
  const names = settingsIn(entries).filter((one) => kindOf(one) === 'dns');
  return names
    .flatMap((one) => valuesOf(host, one?.variables['KOI_SET_ADDRESSES']))
    .filter(isBindable);
}

/** Returns all addresses to which a group's services send the clients of `host`, whomever they are for. */
export function groupAddressesOf(entries: Entries, host: string): readonly string[] {
  return [...virtualAddressesOf(entries), ...publishedAddressesOf(entries, host)];
}

/**
 * Returns the virtual addresses that are meant for a group's databases. The addresses that a DNS name has for `host`
 * count too, but only if the name can be meant for nothing else.
 */
export function clientAddressesOf(entries: Entries, host: string): readonly string[] {
  const all = settingsIn(entries);
  const agents = all.map(kindOf);
  const virtual = all.filter((one) => isForDatabases(purposeOf(one), agents));
  const published = hasOnlyDatabases(agents) ? publishedAddressesOf(entries, host) : [];
  return [...virtual.flatMap(virtualAddressesIn), ...published];
}

// Finds the addresses to which the services of a group send clients. A database of that group has to listen on them.
import { isIP } from 'node:net';
import { agentNameOf } from '../settings/agent-folders.ts';
import { serverPortsOf } from './server-ports.ts';
import type { ScriptSettings } from './service-description.ts';
import type { FolderEntry } from './service-place.ts';

/** Returns the values of those entries of a list setting that have the form `name=value`. */
function valuesOf(name: string, list = ''): readonly string[] {
  const entries = list.split('\n').filter((entry) => entry.startsWith(`${name}=`));
  return entries.map((entry) => entry.slice(name.length + 1));
}

function virtualAddressesOf(settings: ScriptSettings): readonly string[] {
  const { variables } = settings;
  const agent = agentNameOf(settings);
  if (agent === 'virtual-ip' && variables['KOI_SET_FOREIGN_LISTENER'] !== 'yes')
    return variables['KOI_SET_ADDRESSES']?.match(/\S+(?=\/)/g) ?? [];
  if (agent === 'ocf' && /\/(IPaddr2?|IPv6addr)$/.test(variables['KOI_SET_RESOURCE_AGENT'] ?? ''))
    return ['ip', 'ipv6addr'].flatMap((name) => valuesOf(name, variables['KOI_SET_PARAMETERS']));
  return [];
}

/**
 * Returns the virtual addresses among a group's services, except those that are meant for a foreign listener. The
 * addresses that a DNS name has for `host` count too, but only if the name can be meant for nothing but a database.
 */
export function clientAddressesOf(
  entries: readonly Pick<FolderEntry, 'place'>[],
  host: string,
): readonly string[] {
  const all = entries.flatMap(({ place }) => (place.kind === 'directory' && place.settings) || []);
  const names = all.filter((settings) => agentNameOf(settings) === 'dns');
  const published = (serverPortsOf(entries).length === 0 ? [] : names).flatMap(({ variables }) =>
    valuesOf(host, variables['KOI_SET_ADDRESSES']),
  );
  // A link-local address cannot be bound without its interface.
  return [...all.flatMap(virtualAddressesOf), ...published].filter(
    (address) => isIP(address) !== 0 && !/^fe80:/i.test(address),
  );
}

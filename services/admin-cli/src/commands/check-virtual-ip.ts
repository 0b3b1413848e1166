// Compares the settings of the agent virtual-ip with koi.yaml and with this host's interfaces, before the agent runs.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Config } from '@koi/lib/config/config';
import { electorHosts } from '@koi/lib/config/config-address';
import { readConfigText } from '@koi/lib/config/config-file';
import { ConfigSource } from '@koi/lib/config/config-source';
import { agentNameOf } from '@koi/lib/settings/agent-folders';
import type { ServiceSettings } from '@koi/lib/settings/service-file';
import { variableOf } from '@koi/lib/settings/setting';

const PROVIDER_TIME_MIN = 1_000;

/**
 * Returns an error for each address of a virtual-ip service that koi.yaml lists as an elector's own. koi would remove
 * such an address when the service is demoted, and the host would be unreachable.
 */
export async function checkVirtualAddresses(
  file: string,
  settings: ServiceSettings,
  electors: Config['electors'],
) {
  if (agentNameOf(settings) !== 'virtual-ip') return [];
  const addresses = settings.variables['KOI_SET_ADDRESSES'] ?? '';
  const owners = new Map(electorHosts(electors).map(({ host, name }) => [host, name]));
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  return addresses.split('\n').flatMap((written, index) => {
    const [address = ''] = written.split('/');
    const owner = owners.get(address);
    if (owner === undefined) return [];
    const path = source.has(['addresses', index]) ? ['addresses', index] : ['addresses'];
    const text = `${address} is host ${owner}'s own address: choose an unused address`;
    return [source.atValue(path, text)];
  });
}

/**
 * Returns a list with an error if this host lacks the network interface of a virtual-ip service, otherwise an empty
 * one. An interface without a carrier is not an error of the file: the agent reports that for as long as it lasts.
 */
export async function checkInterface(
  file: string,
  settings: ServiceSettings,
  warn: (text: string) => void,
) {
  if (agentNameOf(settings) !== 'virtual-ip') return [];
  const written = settings.variables['KOI_SET_INTERFACE'] ?? '';
  let links: string;
  try {
    // Node lists neither the interfaces that are down, nor their alternative names.
    const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
    links = (await promisify(execFile)('ip', ['link', 'show'], { env })).stdout;
  } catch (error) {
    warn(`the interface ${written} was not checked: ${messageOf(error)}`);
    return [];
  }
  const namesBy = (pattern: RegExp) => [...links.matchAll(pattern)].map(([, name]) => name);
  const names = namesBy(/^\d+: ([^:@]+)/gm);
  if ([...names, ...namesBy(/^\s+altname (\S+)/gm)].includes(written)) return [];
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  const text = `this host has no interface named ${written}, only ${names.join(', ')}: correct the name`;
  return [source.atValue(['interface'], text)];
}

/**
 * Returns an error for each of a virtual-ip service's `provider-interval` and `provider-timeout` that is below a
 * second. Shorter times would use up the rate limit of the hoster's API, or end each call before its answer.
 */
export async function checkProviderTimes(file: string, settings: ServiceSettings) {
  if (agentNameOf(settings) !== 'virtual-ip') return [];
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  return ['provider-interval', 'provider-timeout']
    .filter((name) => Number(settings.variables[variableOf({ name })]) < PROVIDER_TIME_MIN)
    .map((name) => source.atValue([name], 'must be at least 1s'));
}

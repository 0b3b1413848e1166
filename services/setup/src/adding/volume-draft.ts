// Names a new service of the agent `drbd`, chooses its two hosts, and refuses its settings before a host is examined.
import { basename } from 'node:path';
import { volumeStateOf } from '@koi/lib/services/drbd-volume';
import { objectionToDirectory } from '@koi/lib/services/file-directories';
import { overlap } from '@koi/lib/services/files-rules';
import {
  type AgentFacts,
  type InstalledService,
  listIn,
  type Written,
} from '@koi/lib/services/host-inventory';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { placeIn } from '../volumes/standby-steps.ts';
import { missingSetting } from './typed-settings.ts';

/** Returns the name of the service that has the directory, so that a command continues, or else a free one. */
export function volumeName(typed: Written, all: readonly InstalledService[]): string {
  const { directory } = placeIn(typed);
  const same = all.find(
    ({ written }) => written['agent'] === 'drbd' && placeIn(written).directory === directory,
  );
  const stem = `drbd-${basename(directory)
    .toLowerCase()
    .replaceAll(/[^\w-]/g, '_')
    .slice(0, 20)}`;
  const names = ['drbd', stem, ...all.map((_, index) => `${stem}-${index + 2}`)];
  return same?.name ?? names.find((name) => all.every((one) => one.name !== name)) ?? stem;
}

/** Throws if the typed settings of a new volume cannot work on any host. */
export function requireVolumeSettings(
  agent: AgentFacts,
  typed: Written,
  others: readonly InstalledService[],
): void {
  for (const name of ['device', 'directory'])
    if (!(name in typed)) throw missingSetting(agent, name);
  if ('volume' in typed)
    throw misused('volume: koi-setup generates this setting', 'leave out volume=');
  const { device, directory } = placeIn(typed);
  if (!/^\/dev\/(?!drbd)[\w/:.+@-]+$/.test(device))
    throw misused('device: must be a disk, a partition or a logical volume, such as /dev/vg0/app');
  const objection = overlap(directory, volumeStateOf(''))
    ? "contains koi's own files: name the application's own directory"
    : undefined;
  const fault = objectionToDirectory(directory) ?? objection;
  if (fault !== undefined) throw misused(`directory: ${directory} ${fault}`);
  for (const { name, written } of others) {
    if (written['agent'] === 'drbd' && written['device'] === device)
      throw refused(`the service ${name} already uses the device ${device}`, 'name another device');
    const isCopied = hasRole(written['agent'], 'files', 'volume');
    if (isCopied && listIn(written, 'directory').some((other) => overlap(directory, other)))
      throw refused(
        `${directory} overlaps with a directory of the service ${name}`,
        'name another directory, or change that service first',
      );
  }
}

/** Returns the two hosts that get a copy. `candidates`: the hosts that get the service and can become master. */
export function volumeHosts(settings: Written, candidates: readonly string[]): readonly string[] {
  const hosts = 'hosts' in settings ? listIn(settings, 'hosts') : candidates;
  const example =
    'name the two hosts that get a copy, as in ' +
    `hosts=${[...candidates, 'HOST', 'HOST'].slice(0, 2).join(',')}`;
  if (candidates.length < 2)
    throw refused(
      'a volume needs two hosts that can become master',
      'add one with `koi-setup add-host`',
    );
  if (!('hosts' in settings) && hosts.length > 2)
    throw misused(`${hosts.join(', ')} run services, but a volume has only two copies`, example);
  if (hosts.length > 2)
    throw misused(
      'hosts: koi does not support a third copy, since DRBD 8.4 mirrors between two hosts',
      example,
    );
  if (new Set(hosts).size < 2) throw misused('hosts: must be two different hosts', example);
  const stranger = hosts.find((name) => !candidates.includes(name));
  if (stranger !== undefined)
    throw refused(
      `hosts: ${stranger} is not among the hosts that can become master: ${candidates.join(', ')}`,
      example,
    );
  return hosts;
}

// The steps that prepare a standby for a volume, which `add-service` and `add-host` share.
import { tidyPath } from '@koi/lib/services/file-directories';
import { textIn, type Written } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Host } from '../hosts/shell-host.ts';
import { type Place, type Volume, type VolumeFacts, volumeStep } from '../hosts/volume-request.ts';
import { GLOBAL_FILE } from './drbd-tools.ts';
import { noMasterFailure, stateOf } from './volume-rules.ts';

export function placeIn(settings: Written): Place {
  return { device: textIn(settings, 'device'), directory: tidyPath(textIn(settings, 'directory')) };
}

export function volumeIn(settings: Written): Volume {
  const minor = Number(textIn(settings, 'minor'));
  return { ...placeIn(settings), volume: textIn(settings, 'volume'), minor };
}

export function toolsStep(host: Host, packages: readonly string[]) {
  const installs = packages.length === 0 ? '' : `installs ${packages.join(', ')}, and `;
  const title = `${installs}sets \`usage-count no\` in ${GLOBAL_FILE} on ${host.name}`;
  return volumeStep(host, { kind: 'install' }, title);
}

export function labelStep(host: Host, subject: Volume, bytes: number | undefined) {
  const title = `writes DRBD's metadata to ${subject.device} on ${host.name}, unless it already has the volume's label`;
  return volumeStep(host, { kind: 'label', ...subject, bytes }, title);
}

export function mountPointStep(host: Host, subject: Volume) {
  const title = `makes ${subject.directory} on ${host.name} an empty mount point`;
  return volumeStep(host, { kind: 'mount-point', ...subject }, title);
}

/**
 * Returns the size of the master's device. Throws unless a master has the volume's data, from which a new disk is
 * filled.
 */
export function sizeOnMaster(
  master: { readonly name: string; readonly facts: VolumeFacts } | undefined,
  { device, volume }: Volume,
): number {
  if (master === undefined) throw noMasterFailure(device);
  if (stateOf(master.facts, volume) === 'live') return master.facts.device.bytes;
  throw refused(
    `${device} on the master ${master.name} does not have the volume's data, and koi never prepares a master's disk`,
    'if the other host has the data, make it master with `koi-admin promote HOST`, and run this command again',
    'if both disks are lost, remove the service, add it again, and restore your backup',
  );
}

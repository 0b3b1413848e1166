// Hands a DRBD volume back. The last master mounts its copy as a plain ext4, and the other copy stays as it is.
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { escapeField, mountEntriesIn } from '@koi/lib/base/mount-field';
import { replaceFile } from '@koi/lib/base/replace-file';
import { volumeStateOf } from '@koi/lib/services/drbd-volume';
import { tidyPath } from '@koi/lib/services/file-directories';
import { refused } from '@koi/lib/terminal/command-failure';
import type { DeviceFacts, Place, Volume } from '../hosts/volume-request.ts';
import { runOrThrow, tryProgram } from '../own-host/local-programs.ts';
import { deviceFacts, numberOf } from '../volumes/device-facts.ts';
import { mountsOf } from '../volumes/directory-users.ts';
import { faultOf, hasEntries } from '../volumes/mount-point.ts';
import { volumeIn } from '../volumes/standby-steps.ts';
import { changeMetadata } from '../volumes/volume-creation.ts';
import { eraseCommandFor, requireIdle, stateOf } from '../volumes/volume-rules.ts';
import type { LeavingService, Release } from './service-release.ts';

const FSTAB = '/etc/fstab';

function subjectOf({ setting }: LeavingService): Volume {
  const names = ['device', 'directory', 'volume', 'minor'];
  return volumeIn(Object.fromEntries(names.map((name) => [name, setting(name)])));
}

function textOf(file: string): string {
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

/** Returns the text of fstab with a line for the volume. Throws if another line has its device or its directory. */
export function fstabWith(text: string, subject: Place & Pick<Volume, 'volume'>): string {
  const { directory } = subject;
  // A name such as /dev/sdb can lead to another disk after a boot. A logical volume's snapshot has the same UUID.
  const device = dirname(subject.device) === '/dev' ? `UUID=${subject.volume}` : subject.device;
  const entries = mountEntriesIn(text).filter(
    ({ source, target }) =>
      [device, subject.device].includes(source) || tidyPath(target) === directory,
  );
  const rival = entries.find(
    ({ source, target, type }) =>
      source !== device || tidyPath(target) !== directory || type !== 'ext4',
  );
  if (rival !== undefined)
    throw refused(
      `${FSTAB} already has an entry for ${rival.source} at ${rival.target}`,
      'remove that entry, so that koi can add one for the volume',
    );
  if (entries.length > 0) return text;
  return `${text.replace(/(?<=[^\n])$/, '\n')}${device} ${escapeField(directory)} ext4 defaults 0 2\n`;
}

/** Throws unless the device has this volume's file system and, if it still has metadata, a complete copy. */
function requireOwnCopy(facts: DeviceFacts, { device, volume }: Volume): void {
  const { signatures, metadata, fault } = facts;
  const hasFiles = signatures.some(({ type, uuid }) => type === 'ext4' && uuid === volume);
  const isOwn =
    metadata === undefined
      ? signatures.length === 1
      : stateOf({ device: facts }, volume) === 'live' && metadata.isConsistent;
  if (hasFiles && isOwn && !existsSync(`${volumeStateOf(volume)}/stale`)) return;
  throw refused(
    `${device} ${fault ?? 'does not have a complete copy of this volume'}, so koi leaves it unchanged`,
    `run \`wipefs --no-act ${device}\` to see what it contains. ` +
      'If this disk has failed, use the copy on the other host',
  );
}

/** Removes DRBD's metadata from the device, and mounts it now and at each boot. */
export async function mountWithoutDrbd(subject: Volume, fstab = FSTAB): Promise<void> {
  const { device, directory } = subject;
  const facts = deviceFacts(device);
  requireOwnCopy(facts, subject);
  const text = fstabWith(textOf(fstab), subject);
  const isMounted = mountsOf().some(
    ({ number, target }) => target === directory && number === numberOf(device),
  );
  if (!isMounted || facts.metadata !== undefined) {
    requireIdle(facts, device);
    const fault =
      faultOf(directory) ??
      (hasEntries(directory)
        ? 'contains files that the volume would hide: move them out of the way'
        : undefined);
    if (fault !== undefined) throw refused(`${directory} ${fault}`);
  }
  if (facts.metadata !== undefined) changeMetadata(subject, 'wipe-md');
  const file = existsSync(fstab) ? realpathSync(fstab) : fstab;
  await replaceFile(file, text, { mode: statSync(file, { throwIfNoEntry: false })?.mode ?? 0o644 });
  if (isMounted) return;
  runOrThrow(['chattr', '-i', directory]);
  try {
    runOrThrow(['mount', '-t', 'ext4', device, directory]);
  } catch (error) {
    // The application must not start on the empty directory.
    tryProgram(['chattr', '+i', directory]);
    throw error;
  }
}

export const VOLUME: Release = {
  runsOn: 'primary',
  describe: ({ primary }) => [
    `koi removes DRBD's metadata on ${primary}, and adds a line to /etc/fstab to mount the device there`,
    'the copy on the other host stays as it is, and is no longer updated',
  ],
  describeStaying: (service) => `koi still manages ${service}, and mounts it only on its master`,
  riskToOthers:
    "risk: a service that koi still manages will not find the volume's files after a failover or switchover",
  inspect(leaver) {
    if (leaver.role === 'primary') fstabWith(textOf(FSTAB), subjectOf(leaver));
    return { units: [], places: {}, settings: {} };
  },
  async release(leaver) {
    const subject = subjectOf(leaver);
    const { device, directory } = subject;
    if (leaver.role === 'primary') {
      await mountWithoutDrbd(subject);
      tryProgram(['systemctl', 'daemon-reload']);
      return [
        `${device} is mounted at ${directory} without DRBD, and ${FSTAB} mounts it at each boot`,
      ];
    }
    if (!leaver.setting('hosts').split('\n').includes(leaver.host)) return [];
    const isCopy = stateOf({ device: deviceFacts(device) }, subject.volume) === 'live';
    const copy = `${device} on ${leaver.host} keeps its copy, which is no longer updated`;
    return [
      ...(isCopy
        ? [`${copy}. To free the device, run this on that host: ${eraseCommandFor(device)}`]
        : []),
      `${directory} stays empty and immutable on ${leaver.host}. ` +
        `To use it again, run this on that host: chattr -i ${directory}`,
    ];
  },
};

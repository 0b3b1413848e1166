// Decides what may be done to a device and a directory. The plan applies these rules before anything changes, and each
// host applies them again right before it writes.
import { formatBytes } from '@koi/lib/base/byte-size';
import { BLOCK_BYTES, labelOf, usableBytes } from '@koi/lib/services/drbd-volume';
import { type Failure, refused } from '@koi/lib/terminal/command-failure';
import type {
  DeviceFacts,
  DirectoryFacts,
  Place,
  User,
  VolumeFacts,
  VolumeNote,
} from '../hosts/volume-request.ts';

const NO_LABEL = '0000000000000000';
const DEVICE_MIN = 16 * 1_024 ** 2;

/** The share of a volume that is left after ext4's journal, inode tables and reserve. */
const SHARE_FOR_FILES = 0.85;

/** By default, mkfs.ext4 creates one inode for this many bytes. */
const BYTES_PER_INODE = 16_384;

/**
 * `unlabelled`: koi was interrupted between creating the metadata and labelling it. `live`: the device has the volume's
 * data. `foreign`: it has something that koi did not write for this volume.
 */
export type DeviceState = 'blank' | 'unlabelled' | 'labelled' | 'formatted' | 'live' | 'foreign';

type Subject = Place & { readonly volume: string };
type Seen = Pick<VolumeFacts, 'device' | 'note' | 'fstab'>;

/** Returns the path at which the original directory is kept. */
export function keptPathOf(directory: string): string {
  return `${directory}.before-koi`;
}

/** Returns the commands that erase a device with DRBD's metadata, which wipefs can overlook. */
export function eraseCommandFor(device: string): string {
  return `wipefs --all ${device} && drbdmeta --force - v08 ${device} internal wipe-md`;
}

export function sizeText(bytes: number): string {
  return formatBytes(BigInt(bytes));
}

/** Returns how far the creation of this volume has got on a device. */
export function stateOf(
  { device: { signatures, metadata }, note }: Seen,
  volume: string,
): DeviceState {
  if (metadata === undefined) return signatures.length === 0 ? 'blank' : 'foreign';
  const others = signatures.filter(({ type }) => type !== 'drbd');
  if (metadata.label !== labelOf(volume)) {
    const isNoted = note?.volume === volume && ['labelling', 'begun'].includes(note.stage);
    const isNew = metadata.label === NO_LABEL && !metadata.hasData && others.length === 0;
    if (isNoted && isNew) return 'unlabelled';
    // wipefs neither sees nor erases DRBD's metadata if the device's size is not a multiple of 4 KiB.
    return signatures.length === 0 && !metadata.hasData ? 'blank' : 'foreign';
  }
  if (metadata.hasData) return 'live';
  if (others.length === 0) return 'labelled';
  return others.every(({ type, uuid }) => type === 'ext4' && uuid === volume)
    ? 'formatted'
    : 'foreign';
}

export function needsLabel(state: DeviceState): boolean {
  return state === 'blank' || state === 'unlabelled';
}

/** Throws unless the kernel has DRBD 8.4. */
export function requireModule(version: string): void {
  if (version === '')
    throw refused(
      'the running kernel has no drbd module',
      "boot a kernel that has it, such as Debian's linux-image-amd64",
    );
  if (!version.startsWith('8.4.'))
    throw refused(
      `the kernel has DRBD ${version}, but koi supports only DRBD 8.4`,
      "remove the package that provides it, such as drbd-dkms, and reboot with Debian's own module",
    );
}

/** Returns the state of a device. Throws unless it is blank or belongs to this volume. */
function requireOwn(seen: Seen, { device, volume }: Subject): DeviceState {
  const { fault, signatures, metadata } = seen.device;
  if (fault !== undefined)
    throw refused(
      `${device} ${fault}`,
      'name an empty, writable block device that both hosts have',
    );
  if (seen.fstab !== undefined)
    throw refused(
      `/etc/fstab has an entry for ${seen.fstab}, which the next boot would mount without DRBD`,
      'remove that entry, and run `systemctl daemon-reload`. koi mounts the volume itself',
    );
  const state = stateOf(seen, volume);
  if (state !== 'foreign') return state;
  requireIdle(seen.device, device);
  const other = signatures.find(
    ({ type, uuid }) => type === 'ext4' && labelOf(uuid) === metadata?.label,
  );
  if (other !== undefined && metadata?.hasData)
    throw refused(
      `${device} contains the data of koi's volume ${other.uuid}, and may be its only current copy`,
      `to use that data again, restore the service's file with \`volume: ${other.uuid}\`. ` +
        'Otherwise name another device',
    );
  const types = [...new Set(signatures.map(({ type }) => type))].join(', ') || 'drbd';
  const erasing = metadata === undefined ? `wipefs --all ${device}` : eraseCommandFor(device);
  throw refused(
    `${device} is not empty: it has a signature of ${types}`,
    `name another device. If you are sure that nobody needs its data, erase it with \`${erasing}\``,
  );
}

export function noMasterFailure(device: string): Failure {
  return refused(
    `no master has mounted the volume on ${device}, so there is nothing to copy to a new disk`,
    'first make the host that has the data the master. Run `koi-admin why` to see what prevents that',
  );
}

export function requireIdle({ use }: DeviceFacts, device: string): void {
  if (use !== undefined)
    throw refused(
      `${device} ${use}`,
      `koi writes only to an unused device. Run \`lsblk ${device}\` for details`,
    );
}

/**
 * Returns the state of a standby's device. Throws unless it has the volume's label, or koi may write that label.
 * `bytes` is the size of the master's device.
 */
export function judgeStandbyDevice(
  seen: Seen,
  subject: Subject,
  bytes: number | undefined,
): DeviceState {
  const state = requireOwn(seen, subject);
  if (!needsLabel(state)) return state;
  requireIdle(seen.device, subject.device);
  if (bytes === undefined) throw noMasterFailure(subject.device);
  if (seen.device.bytes >= bytes) return state;
  throw refused(
    `${subject.device} has ${seen.device.bytes} bytes, which is less than the ${bytes} bytes of the master's device`,
    'enlarge it to at least that size',
  );
}

/** Returns the state of the device that receives the original files. Throws unless the work on it may continue. */
export function judgeFirstDevice(seen: Seen, subject: Subject): DeviceState {
  const state = requireOwn(seen, subject);
  requireIdle(seen.device, subject.device);
  const stage = seen.note?.volume === subject.volume ? seen.note.stage : undefined;
  const expected: Record<VolumeNote['stage'], readonly DeviceState[]> = {
    labelling: [],
    begun: ['blank', 'unlabelled', 'labelled', 'formatted'],
    formatted: ['formatted'],
    copied: ['formatted', 'live'],
    live: ['live'],
  };
  if (stage === undefined ? state === 'blank' : expected[stage].includes(state)) return state;
  throw refused(
    `${subject.device} has changed since koi-setup last worked on it, so koi will not format it or copy files onto it`,
    ...howToStartAgain(subject),
  );
}

export function howToStartAgain({ device, directory }: Place): readonly string[] {
  return [
    `to start again, make sure that ${directory} has the right files. ` +
      `An empty mount point can be removed after \`chattr -i ${directory}\``,
    `then erase the device on both hosts with \`${eraseCommandFor(device)}\``,
  ];
}

/** Throws if the directory's files would not fit on the device. */
export function requireRoom({ bytes }: DeviceFacts, content: DirectoryFacts, place: Place): void {
  const forFiles = (content.bytes + content.files * BLOCK_BYTES) / SHARE_FOR_FILES;
  const needed = Math.ceil(Math.max(DEVICE_MIN, forFiles, content.files * BYTES_PER_INODE * 1.1));
  if (usableBytes(bytes) >= needed) return;
  throw refused(
    `${place.device} is too small: it has ${sizeText(bytes)}, ` +
      `and a volume for ${place.directory} needs more than ${sizeText(needed)}`,
    'enlarge the device on both hosts',
  );
}

/** Throws unless the directory can be renamed, and replaced by a mount point. */
export function requireMovable(
  { fault, hasEntries, hasKept }: DirectoryFacts,
  directory: string,
): void {
  if (fault !== undefined) throw refused(`${directory} ${fault}`);
  const kept = keptPathOf(directory);
  if (hasEntries && hasKept)
    throw refused(
      `${directory} contains files, but koi cannot save them as ${kept}, because that already exists`,
      `check which of the two has the right files, put those at ${directory}, and move the other out of the way`,
    );
}

/**
 * Returns the directory that has the original files, or undefined if the volume has them already. Throws if it is
 * unclear which files are the right ones.
 */
export function sourceOf(
  seen: Seen & { readonly directory: DirectoryFacts },
  subject: Subject,
): string | undefined {
  const { directory, device, volume } = subject;
  const { fault, hasEntries, hasKept } = seen.directory;
  const kept = keptPathOf(directory);
  const state = stateOf(seen, volume);
  if (state === 'live' && hasEntries && fault === undefined)
    throw refused(
      `${directory} contains files again after its contents were moved to ${device}, ` +
        'and they may be newer than those on the volume',
      `to continue with the files on the volume, move ${directory} out of the way`,
      ...howToStartAgain(subject),
    );
  requireMovable(seen.directory, directory);
  if (state === 'live') return undefined;
  if (!hasKept) return directory;
  if (state === 'formatted' && seen.note?.stage === 'copied') return kept;
  throw refused(
    `${directory} is empty, but ${kept} exists and may contain the application's files`,
    `move ${kept} out of the way, or back to ${directory}. ` +
      `An empty mount point can be removed after \`chattr -i ${directory}\``,
  );
}

export function requireNoUsers(users: readonly User[], directory: string): void {
  if (users.length === 0) return;
  const named = users
    .slice(0, 10)
    .map(({ pid, name, unit }) => `${name} (PID ${pid}${unit === '' ? '' : `, ${unit}`})`);
  const units = [...new Set(users.map(({ unit }) => unit))].filter((unit) =>
    /^(?!koi-|user@|ssh).*\.service$/.test(unit),
  );
  throw refused(
    `${directory} is in use by ${named.join(', ')}${users.length > named.length ? ' and others' : ''}`,
    units.length === 0
      ? 'stop these processes first'
      : `stop these processes first, for example with \`systemctl stop ${units.join(' ')}\``,
    "if they belong to one of koi's services, stop that service with `koi-admin demote` instead",
  );
}

// Examines a block device without writing to it. This needs none of DRBD's tools, so it works before they exist.
import {
  closeSync,
  constants,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { unless } from '@koi/lib/base/files';
import { BLOCK_BYTES, JUST_CREATED } from '@koi/lib/services/drbd-volume';
import { refused } from '@koi/lib/terminal/command-failure';
import type { DeviceFacts } from '../hosts/volume-request.ts';
import { runOrThrow, tryProgram } from '../own-host/local-programs.ts';
import { mountsOf, usersOf } from './directory-users.ts';
import { blockDeviceAt } from './fstab-entry.ts';

/** The offsets in DRBD's superblock, which is the last whole block of the device. */
const AT = { currentUuid: 8, deviceUuid: 40, flags: 56, magic: 60 };

/** The magic numbers of the format v08: after a clean detach, and otherwise. */
const MAGICS = [0x8374026b, 0x8374026c];
const CONSISTENT = 1;

/** The exit code of `blkid` if it recognises nothing. */
const NOTHING_FOUND = 2;

/** Reads a block past the page cache, which does not see what an attached DRBD writes. */
function readBlock(device: string, index: number): Buffer {
  const script = `dd if="$1" bs=${BLOCK_BYTES} skip=${index} count=1 iflag=direct status=none | base64`;
  return Buffer.from(
    runOrThrow(['bash', '-o', 'pipefail', '-c', script, 'bash', device]),
    'base64',
  );
}

/** Reads DRBD's metadata at the end of a device. Returns undefined if there is none. */
function metadataOf(device: string, bytes: number): DeviceFacts['metadata'] {
  // An unreadable device must not be mistaken for a blank one.
  readBlock(device, 0);
  const block = readBlock(device, Math.floor(bytes / BLOCK_BYTES) - 1);
  if (!MAGICS.includes(block.readUInt32BE(AT.magic))) return undefined;
  const uuidAt = (offset: number) => block.toString('hex', offset, offset + 8).toUpperCase();
  return {
    label: uuidAt(AT.deviceUuid),
    hasData: uuidAt(AT.currentUuid) !== JUST_CREATED,
    isConsistent: (block.readUInt32BE(AT.flags) & CONSISTENT) !== 0,
  };
}

/** Returns the signatures of the file systems, partition tables and other data on a device. */
function signaturesOf(device: string): DeviceFacts['signatures'] {
  const lines = runOrThrow(['wipefs', '--no-act', '--noheadings', '--output', 'TYPE,UUID', device]);
  const found = lines
    .split('\n')
    .filter(Boolean)
    .map((line) => {
      const [type = '', uuid = ''] = line.trim().split(/\s+/);
      return { type, uuid };
    });
  if (found.length > 0) return found;
  const { code, out, errors } = tryProgram(['blkid', '--probe', '--output', 'export', device]);
  if (errors !== '') throw refused(`blkid cannot examine ${device}: ${errors}`);
  // For an empty partition, blkid succeeds and prints only its entry in the disk's table.
  const isEmpty = code === NOTHING_FOUND || (code === 0 && !/^(PT)?TYPE=/m.test(out));
  return isEmpty
    ? []
    : [{ type: /^(?:PT)?TYPE=(.*)/m.exec(out)?.[1] ?? 'an unknown kind', uuid: '' }];
}

/** Returns the major and minor number of a block device, as in mountinfo. */
export function numberOf(device: string): string {
  return runOrThrow(['mountpoint', '--devno', device]);
}

/**
 * Returns the name of a loop device that is backed by this device or by its whole disk. The kernel lists no such loop
 * device as a holder. `folder` is the device's directory in /sys.
 */
function loopDeviceOn(folder: string): string | undefined {
  const disk = existsSync(`${folder}/partition`) ? [`${folder}/..`] : [];
  const numbers = [folder, ...disk].map((one) => readFileSync(`${one}/dev`, 'utf8').trim());
  return readdirSync('/sys/block').find((name) => {
    const file = `/sys/block/${name}/loop/backing_file`;
    const backing = unless(['ENOENT'], () => readFileSync(file, 'utf8'))?.trimEnd() ?? '';
    return blockDeviceAt(backing) !== undefined && numbers.includes(numberOf(backing));
  });
}

/** Returns how a device is in use, as the words after its name, or undefined if it is idle. */
function useOf(device: string, number: string): string | undefined {
  const folder = `/sys/dev/block/${number}`;
  const mount = mountsOf().find((one) => one.number === number);
  if (mount !== undefined) return `is mounted at ${mount.target}`;
  const holders = readdirSync(`${folder}/holders`);
  if (holders.length > 0) return `is in use by ${holders.join(', ')}`;
  const loop = loopDeviceOn(folder);
  if (loop !== undefined) return `is in use by /dev/${loop}`;
  if (readdirSync(folder).some((name) => existsSync(`${folder}/${name}/partition`)))
    return 'has partitions';
  const descriptor = unless(['EBUSY'], () =>
    openSync(device, constants.O_RDONLY | constants.O_EXCL),
  );
  if (descriptor === undefined) return 'is in use, for example as swap, by DRBD or in a container';
  closeSync(descriptor);
  // A virtual machine does not open its disk exclusively. udev reads each device for a moment after a write.
  const user = usersOf(realpathSync(device)).find(({ name, unit }) => !/udev/.test(name + unit));
  return user && `is open in ${user.name} (PID ${user.pid})`;
}

export function deviceFacts(device: string): DeviceFacts {
  const unusable = (fault: string) => ({ fault, bytes: 0, signatures: [] });
  if (!existsSync(device)) return unusable('does not exist');
  if (!statSync(device).isBlockDevice()) return unusable('is not a block device');
  const number = numberOf(device);
  const property = (name: string) =>
    Number(readFileSync(`/sys/dev/block/${number}/${name}`, 'utf8'));
  if (property('ro') !== 0) return unusable('is read-only');
  const bytes = property('size') * 512;
  if (bytes < 2 * BLOCK_BYTES) return unusable('is too small');
  return {
    use: useOf(device, number),
    bytes,
    metadata: metadataOf(device, bytes),
    signatures: signaturesOf(device),
  };
}

// Writes to a device: its metadata, its file system and the original files. Each function examines the device first,
// and continues where an interrupted one has stopped.
import { randomBytes } from 'node:crypto';
import { mkdirSync, rmdirSync } from 'node:fs';
import { BLOCK_BYTES, labelOf, metadataWords, usableBytes } from '@koi/lib/services/drbd-volume';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Place, Volume } from '../hosts/volume-request.ts';
import { runOrThrow } from '../own-host/local-programs.ts';
import { deviceFacts } from './device-facts.ts';
import { usersOf } from './directory-users.ts';
import { fstabEntryFor } from './fstab-entry.ts';
import {
  directoryFacts,
  faultOf,
  hasEntries,
  isPresent,
  keepOriginal,
  protectMountPoint,
} from './mount-point.ts';
import { readNote, removeNote, writeNote } from './volume-note.ts';
import {
  type DeviceState,
  howToStartAgain,
  judgeFirstDevice,
  judgeStandbyDevice,
  keptPathOf,
  needsLabel,
  requireNoUsers,
  requireRoom,
  sourceOf,
} from './volume-rules.ts';

/** The volume is mounted here during the copy, in a mount namespace that ends with the copying process. */
const PRIVATE_PLACE = '/run/koi-drbd-copy';

/**
 * The script that copies the files. Its arguments are the device, the private mount point and the source. It first
 * removes what an interrupted copy has left, since the application may have deleted those files meanwhile. If the
 * source is empty, it stops instead, because they may be the only copy.
 */
const COPY = `
mount -t ext4 "$1" "$2"
if [ -z "$(ls -A "$3" 2>/dev/null)" ] && [ -n "$(ls -A -I lost+found "$2")" ]; then
  echo "$3 has no files any more, so koi keeps those of the earlier copy on $1. Put the original files back" >&2
  exit 1
fi
find "$2" -xdev -mindepth 1 ! -path "$2/lost+found" -delete
# New files must not inherit the setgid bit or the default ACL that an earlier copy has given to the top directory.
mkdir -p -m 755 "$2.empty"
cp --archive --no-target-directory "$2.empty" "$2"
rmdir "$2.empty"
chmod g-s "$2"
if [ -d "$3" ]; then cp --archive --preserve=xattr --no-target-directory "$3" "$2"; fi
rm -f "$2/lost+found/koi-stamp"
sync --file-system "$2"
umount "$2"`;

/** Returns all that decides whether koi may write to a device: its note, its contents, and its entry in /etc/fstab. */
export function examine(place: Place) {
  return { note: readNote(place), device: deviceFacts(place.device), fstab: fstabEntryFor(place) };
}

export function changeMetadata({ minor, device }: Volume, ...command: readonly string[]): void {
  runOrThrow(['drbdmeta', ...metadataWords(minor, device, ...command)]);
  runOrThrow(['sync', device]);
}

/** Writes whichever of the metadata and the label a device in this state still lacks. */
function label(subject: Volume, state: DeviceState): void {
  if (state === 'blank') changeMetadata(subject, 'create-md');
  if (needsLabel(state)) changeMetadata(subject, 'write-dev-uuid', labelOf(subject.volume));
}

/** Gives a standby's blank device its metadata and label. `bytes`: the size of the master's device. */
export async function labelStandby(subject: Volume, bytes: number | undefined): Promise<void> {
  if (needsLabel(judgeStandbyDevice(examine(subject), subject, bytes))) {
    await writeNote(subject, 'labelling');
    label(subject, judgeStandbyDevice(examine(subject), subject, bytes));
  }
  if (readNote(subject)?.stage === 'labelling') await removeNote(subject);
}

/** Gives the master's blank device its metadata, its label and its file system. */
export async function formatFirst(subject: Volume): Promise<void> {
  const { device, volume } = subject;
  const judge = () => judgeFirstDevice(examine(subject), subject);
  if (judge() === 'blank') await writeNote(subject, 'begun');
  label(subject, judge());
  // mkfs.ext4 writes the superblock last, so a device without that signature has never had the file system.
  if (judge() === 'labelled') {
    const blocks = Math.floor(usableBytes(deviceFacts(device).bytes) / BLOCK_BYTES);
    const options = ['-q', '-U', volume, '-b', `${BLOCK_BYTES}`, '-E', 'nodiscard'];
    runOrThrow(['mkfs.ext4', ...options, device, `${blocks}`]);
    runOrThrow(['sync', device]);
  }
  if (judge() === 'formatted' && readNote(subject)?.stage === 'begun')
    await writeNote(subject, 'formatted');
}

/** Returns a digest that changes whenever something below the directory is written, created or removed. */
function fingerprintOf(directory: string): string {
  if (!isPresent(directory)) return '';
  const script = String.raw`find "$1" -mindepth 1 -printf '%i %C@ %s %P\0' | sha256sum`;
  return runOrThrow(['bash', '-o', 'pipefail', '-c', script, 'bash', directory]);
}

/** Throws if somebody has mounted the unfinished volume, since it may then have files that exist nowhere else. */
function requireUntouched(subject: Volume): void {
  const superblock = runOrThrow(['dumpe2fs', '-h', subject.device]);
  const place = /^Last mounted on:\s*(\/.*)/m.exec(superblock)?.[1] ?? PRIVATE_PLACE;
  if (place === PRIVATE_PLACE) return;
  throw refused(
    `${subject.device} was mounted at ${place} after koi formatted it, ` +
      'and a new copy would delete what was written there',
    ...howToStartAgain(subject),
  );
}

/** Copies the files, and leaves the original at DIRECTORY.before-koi. Throws if they were used meanwhile. */
async function moveFiles(subject: Volume, source: string): Promise<void> {
  const { device, directory } = subject;
  const fault = faultOf(source);
  if (fault !== undefined) throw refused(`${source} ${fault}`);
  requireNoUsers(usersOf(source), source);
  requireUntouched(subject);
  const before = fingerprintOf(source);
  const requireUnchanged = (path: string) => {
    requireNoUsers(usersOf(path), path);
    if (fingerprintOf(path) !== before)
      throw refused(
        `files in ${path} changed during the copy, so koi did not put the volume into service`,
        'stop whatever writes there, such as a cron job or a timer',
      );
  };
  mkdirSync(PRIVATE_PLACE, { recursive: true, mode: 0o700 });
  runOrThrow(['unshare', '--mount', 'sh', '-ec', COPY, 'sh', device, PRIVATE_PLACE, source]);
  requireUnchanged(source);
  await writeNote(subject, 'copied');
  const renames = source === directory && isPresent(directory);
  if (renames) keepOriginal(directory);
  protectMountPoint(directory);
  if (renames) requireUnchanged(keptPathOf(directory));
}

/**
 * Moves the original files onto the volume, and declares it up to date. The directory is renamed before that
 * declaration, so no application can write to the original once the volume is live. Until then each attempt
 * copies anew.
 */
export async function fillFirst(subject: Volume): Promise<void> {
  const { directory } = subject;
  const seen = { ...examine(subject), directory: directoryFacts(directory) };
  const state = judgeFirstDevice(seen, subject);
  if (state !== 'formatted' && state !== 'live')
    throw refused(`${subject.device} does not have the volume's file system yet`);
  const source = sourceOf(seen, subject);
  if (source !== undefined) {
    requireRoom(seen.device, seen.directory, subject);
    await moveFiles(subject, source);
    judgeFirstDevice(examine(subject), subject);
    // The lowest bit of a UUID would say that the host is primary.
    const uuid = (randomBytes(8).readBigUInt64BE() | (1n << 63n)) & ~1n;
    changeMetadata(subject, 'set-gi', `${uuid.toString(16).toUpperCase()}:0:0:0:1:1`);
  }
  await writeNote(subject, 'live');
  protectMountPoint(directory);
  const kept = keptPathOf(directory);
  if (faultOf(kept) === undefined && isPresent(kept) && !hasEntries(kept)) rmdirSync(kept);
}

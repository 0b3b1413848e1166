// Finds the entry of /etc/fstab that would mount a volume's device without DRBD, or something else on its directory.
import { existsSync, statSync } from 'node:fs';
import { tidyPath } from '@koi/lib/services/file-directories';
import { listOf } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import * as v from 'valibot';
import type { Place } from '../hosts/volume-request.ts';
import { tryProgram } from '../own-host/local-programs.ts';
import { unless } from '../own-host/user-files.ts';

const Table = v.object({
  filesystems: listOf(v.object({ source: v.nullable(v.string()), target: v.string() })),
});

/** Returns the number of the block device at a path, or undefined if there is none. */
export function blockDeviceAt(path: string): number | undefined {
  const status = unless(['ENOENT', 'ENOTDIR'], () => statSync(path));
  return status?.isBlockDevice() ? status.rdev : undefined;
}

/** Returns the entry as words such as "/dev/sdb at /srv", or undefined if there is none. */
export function fstabEntryFor(
  { device, directory }: Place,
  fstab = '/etc/fstab',
): string | undefined {
  if (!existsSync(fstab)) return undefined;
  // findmnt turns UUID= and the like into devices, or into null. It fails without a word if the table is empty.
  const words = [
    'findmnt',
    '--fstab',
    '--tab-file',
    fstab,
    '--evaluate',
    '--json',
    '--output',
    'SOURCE,TARGET',
  ];
  const { succeeded, out, errors } = tryProgram(words);
  if (!succeeded && errors !== '') throw refused(`cannot read ${fstab}: ${errors}`);
  if (out === '') return undefined;
  const own = blockDeviceAt(device);
  const entry = parseMessage(Table, out, "findmnt's answer").filesystems.find(
    ({ source, target }) =>
      tidyPath(target) === directory ||
      (own !== undefined && source?.startsWith('/dev/') && blockDeviceAt(source) === own),
  );
  return entry && `${entry.source ?? 'a missing device'} at ${entry.target}`;
}

// Finds the entry of /etc/fstab that would mount a volume's device without DRBD, or something else on its directory.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { unless } from '@koi/lib/base/files';
import { mountEntriesIn } from '@koi/lib/base/mount-field';
import { tidyPath } from '@koi/lib/services/file-directories';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Place } from '../hosts/volume-request.ts';
import { tryProgram } from '../own-host/local-programs.ts';

/** Returns the number of the block device at a path, or undefined if there is none. */
export function blockDeviceAt(path: string): number | undefined {
  const status = unless(['ENOENT', 'ENOTDIR'], () => statSync(path));
  return status?.isBlockDevice() ? status.rdev : undefined;
}

/** Returns the path of the device that a source such as UUID=… names, or '' if that device is missing. */
function pathOf(source: string): string {
  if (!/^[A-Z]+=/.test(source)) return source;
  const { code, out, errors } = tryProgram(['findfs', source]);
  if (code === 0 || code === 1) return out;
  throw refused(`cannot look up the device ${source}: ${errors}`);
}

/** Returns the entry as words such as "/dev/sdb at /srv", or undefined if there is none. */
export function fstabEntryFor(
  { device, directory }: Place,
  fstab = '/etc/fstab',
): string | undefined {
  if (!existsSync(fstab)) return undefined;
  const own = blockDeviceAt(device);
  const isOwn = (path: string) => path.startsWith('/dev/') && blockDeviceAt(path) === own;
  const entry = mountEntriesIn(readFileSync(fstab, 'utf8')).find(
    ({ source, target }) =>
      tidyPath(target) === directory || (own !== undefined && isOwn(pathOf(source))),
  );
  return entry && `${entry.source} at ${entry.target}`;
}

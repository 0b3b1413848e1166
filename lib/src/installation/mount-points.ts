// Reads where file systems are mounted on this host, and where they should be. The kernel's list includes bind mounts,
// which the status of a file does not reveal.
import { existsSync, readFileSync } from 'node:fs';
import { mountEntriesIn } from '../base/mount-field.ts';
import { tidyPath } from '../services/file-directories.ts';
import type { MountState } from './manifest.ts';

/** Returns the mount points in a file with the format of /etc/fstab, without those that are only mounted on demand. */
function pointsIn(file: string): readonly string[] {
  return mountEntriesIn(existsSync(file) ? readFileSync(file, 'latin1') : '')
    .filter(({ target, options }) => /^\/./.test(target) && !options.includes('noauto'))
    .map(({ target }) => tidyPath(target));
}

/** Returns the state of each mount point but /. `placeOf` resolves the links in a path of /etc/fstab. */
export function mountPoints(
  placeOf: (path: string) => string,
  fstab = '/etc/fstab',
): ReadonlyMap<string, MountState> {
  const points = new Map<string, MountState>(
    pointsIn('/proc/self/mounts').map((point) => [point, 'mounted']),
  );
  for (const written of pointsIn(fstab)) {
    // A mount point is not touched, since its file server may hang.
    const point = points.has(written) ? written : placeOf(written);
    points.set(point, (points.get(point) ?? 'missing') === 'missing' ? 'missing' : 'permanent');
  }
  return points;
}

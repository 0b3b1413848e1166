// Limits how far copies of users' files fill a disk.
import { statfsSync } from 'node:fs';

/** R6: what copies leave free for a database on the same disk. */
const RESERVE = { share: 0.05, bytesMax: 2 ** 30 };

/** Returns how many bytes koi may still write to the file system of a path. */
export function roomAt(path: string): number {
  const { bsize, blocks, bavail, files, ffree } = statfsSync(path);
  if (ffree < Math.min(RESERVE.share * files, 10_000)) return 0;
  return bavail * bsize - Math.min(RESERVE.share * blocks * bsize, RESERVE.bytesMax);
}

// Tells whether a file system is full. This writes nothing, so it wakes no idle disk.
import { statfs } from 'node:fs/promises';

/** Whether there is no room for a new file of this size. */
export async function isFull(directory: string, bytes: number): Promise<boolean> {
  const { blocks, bavail, bsize, files, ffree } = await statfs(directory);
  // A file system without a limit reports no blocks or no files.
  return (blocks > 0 && bavail * bsize < bytes) || (files > 0 && ffree === 0);
}

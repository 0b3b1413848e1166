// Checks whether a file system is full. The check writes nothing, so it wakes no idle disk.
import { statfs } from 'node:fs/promises';

/** Whether the directory's file system lacks the space or the inode for a new file of this size. */
export async function isFull(directory: string, bytes: number): Promise<boolean> {
  const { blocks, bavail, bsize, files, ffree } = await statfs(directory);
  // A file system without a limit reports no blocks or no files.
  return (blocks > 0 && bavail * bsize < bytes) || (files > 0 && ffree === 0);
}

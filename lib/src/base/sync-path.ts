// Writes a file to its disk, or the names in a directory: only then does a rename or a removal outlast a power cut.
import { open } from 'node:fs/promises';

/** Flushes a file or a directory to its disk with fsync. */
export async function syncPath(path: string): Promise<void> {
  await using handle = await open(path, 'r');
  await handle.sync();
}

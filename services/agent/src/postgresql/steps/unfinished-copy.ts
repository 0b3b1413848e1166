// Removes the rest of an interrupted copy. It takes room, and this host's standbys would copy it, too.

import { join } from 'node:path';
import { newCopyIn, realPathOf, removeTree } from '../../io/data-directory.ts';
import { isWithin } from '../core/spare-files.ts';
import { isForeignWorkDirectory, linkedWalOf } from '../server/data-survey.ts';

/** If pg_wal is a link to another disk, each copy has such a directory there. */
export const WAL_OF_A_COPY = /\/koi\.\d+$/;

/**
 * Removes koi.new, the directory of an interrupted copy, and its WAL on another disk. Does nothing if koi has not made
 * the entry with that name.
 */
export async function removeUnfinishedCopy(data: string): Promise<void> {
  if (isForeignWorkDirectory(data, 'koi.new')) return;
  const copy = newCopyIn(data);
  const wal = linkedWalOf(copy);
  // The name alone proves nothing: other data may have their WAL on that disk, too.
  if (
    wal !== undefined &&
    WAL_OF_A_COPY.test(wal) &&
    !isWithin(realPathOf(join(data, 'pg_wal')), wal)
  )
    await removeTree(wal);
  await removeTree(copy);
}

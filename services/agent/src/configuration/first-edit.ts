// Changes configuration files for `add-service`, in the way in which a copy replaces them.
import { statSync } from 'node:fs';
import type { RootChange } from '@koi/lib/services/configuration-copy';
import { onlyRootChanges, realPathToChange } from './disk-files.ts';
import { putInPlace } from './take-source.ts';

/** A file's old and new text. Without `mode`, the file keeps its permissions. */
type Edit = Pick<RootChange, 'path' | 'before' | 'after'> & { readonly mode?: number };

/**
 * Applies the edits that this user is allowed to make, and resolves with the rest, which only root can make. Each path
 * must be derived from the service's settings. Throws if a file no longer has its expected old text.
 */
export async function editFiles(edits: readonly Edit[]): Promise<RootChange[]> {
  const changes = edits.map((edit) => ({
    ...edit,
    path: realPathToChange(edit.path, false),
    mode: edit.mode ?? statSync(edit.path).mode & 0o666,
    isRoots: onlyRootChanges(edit.path),
    hasRootsGroup: statSync(edit.path, { throwIfNoEntry: false })?.gid === 0,
  }));
  return [...(await putInPlace({ directories: [], changes }))];
}

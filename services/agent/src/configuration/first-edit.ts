// Changes configuration files for `add-service`, in the way in which a copy replaces them.
import { statSync } from 'node:fs';
import type { RootChange } from '@koi/lib/services/configuration-copy';
import { onlyRootChanges, placeOf } from './disk-files.ts';
import { putInPlace } from './take-source.ts';

/** Without a mode, the file keeps its own. */
type Edit = Pick<RootChange, 'path' | 'before' | 'after'> & { readonly mode?: number };

/** Each path must follow from the service's settings. Resolves with the changes that only root can make. */
export async function editFiles(edits: readonly Edit[]): Promise<RootChange[]> {
  const changes = edits.map((edit) => ({
    ...edit,
    path: placeOf(edit.path, false),
    mode: edit.mode ?? statSync(edit.path).mode & 0o666,
    isRoots: onlyRootChanges(edit.path),
    hasRootsGroup: statSync(edit.path, { throwIfNoEntry: false })?.gid === 0,
  }));
  return [...(await putInPlace({ directories: [], changes }))];
}

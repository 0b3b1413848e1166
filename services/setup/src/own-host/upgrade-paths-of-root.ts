// Checks the two paths that root accesses in a step of a major upgrade. Root follows no link that postgres can make
// (A1).
import { lstatSync, readlinkSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ForeignLinkError, GuardedPath } from '@koi/lib/config/guarded-path';
import { refused } from '@koi/lib/terminal/command-failure';

/** The maximum number of symbolic links in one path, as in the kernel. */
const LINKS_MAX = 40;

/**
 * Whether a path passes through an existing entry that another user than root owns. The search follows only root's
 * links, and ends at that entry, since its owner controls the rest. This matters because postgres chooses the new data
 * directory, and root would create a missing one for postgres, wherever it is.
 */
export function hasNonRootOwner(path: string, links = 0): boolean {
  const names = path.split('/');
  if (links === 0 && names.includes('..')) return false;
  let at = '/';
  for (const [place, name] of names.entries()) {
    at = join(at, name);
    const found = lstatSync(at, { throwIfNoEntry: false });
    if (found === undefined) return false;
    if (found.uid !== 0) return true;
    if (!found.isSymbolicLink()) continue;
    const target = readlinkSync(at);
    const start = target.startsWith('/') ? [] : [dirname(at)];
    const rest = [...start, target, ...names.slice(place + 1)].join('/');
    return links < LINKS_MAX && hasNonRootOwner(rest, links + 1);
  }
  return false;
}

/**
 * Returns a guarded handle on a service's koi-service.yaml, which root rewrites. The caller must dispose of it. Throws
 * if another user could redirect a link on the way to the file.
 */
export function serviceFileAt(path: string): GuardedPath {
  try {
    return new GuardedPath(resolve(path));
  } catch (error) {
    if (error instanceof ForeignLinkError)
      throw refused(
        `koi needs to change ${path}, but ${error.message}`,
        'replace the link with the file itself',
      );
    throw error;
  }
}

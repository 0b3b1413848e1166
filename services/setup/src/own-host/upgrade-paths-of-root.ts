// The two paths that root looks at in a step of a major upgrade. It follows no link that postgres can make (A1).
import { lstatSync, readlinkSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ForeignLinkError, GuardedPath } from '@koi/lib/config/guarded-path';
import { refused } from '@koi/lib/terminal/command-failure';

/** As the kernel allows. */
const LINKS_MAX = 40;

/**
 * Whether a path leads into what another user than root owns. The search ends there, since that user decides the rest.
 * postgres chooses the new data directory, and root would create a missing one for postgres, wherever it is.
 */
export function leavesRoot(path: string, links = 0): boolean {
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
    return links < LINKS_MAX && leavesRoot(rest, links + 1);
  }
  return false;
}

/** The file that root rewrites for a service. Throws if somebody else could redirect a link on the way to it. */
export function serviceFileAt(path: string): GuardedPath {
  try {
    return new GuardedPath(resolve(path));
  } catch (error) {
    if (error instanceof ForeignLinkError)
      throw refused(`koi changes ${path}, but ${error.message}`, 'put the file itself there');
    throw error;
  }
}

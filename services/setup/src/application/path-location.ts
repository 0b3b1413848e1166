// Finds where a path of a scope leads on this host. A path such as /opt/shop/current is often a link that the
// application's user makes, and that user could point it anywhere (A1).
import { existsSync, lstatSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { bytesOf, rawOf } from '@koi/lib/base/raw-path';
import { ForeignLinkError, GuardedPath } from '@koi/lib/config/guarded-path';
import { pathsTo } from '@koi/lib/installation/differences';
import type { Location } from '@koi/lib/installation/installation-request';
import { entriesAt } from '@koi/lib/installation/survey';
import { placeOf } from '@koi/lib/installation/tree-walk';

/**
 * Returns where an existing path leads. `untrusted`: a link along it that a user other than root can change, unless
 * that user also owns its target. The links are resolved only once, so the place that is judged is the one returned.
 */
function follow(path: string): Pick<Location, 'place' | 'untrusted'> {
  try {
    using guarded = new GuardedPath(bytesOf(path).toString());
    return { place: rawOf(guarded.real) };
  } catch (error) {
    if (!(error instanceof ForeignLinkError)) throw error;
    const place = placeOf(path);
    const { uid } = lstatSync(bytesOf(place));
    const linkOwners = [lstatSync(error.link), statSync(dirname(error.link))].map((one) => one.uid);
    return uid !== 0 && linkOwners.includes(uid) ? { place } : { place, untrusted: error.link };
  }
}

/** Returns where a path lies and where it leads on this host, with the directories and links along the way. */
export function locate(path: string): Location {
  const existing = pathsTo(path).findLast((one) => existsSync(bytesOf(one).toString())) ?? '/';
  const { place: reached, untrusted } = follow(existing);
  const place = join(reached, path.slice(existing.length));
  const at = join(placeOf(dirname(path)), basename(path));
  const way = entriesAt([...new Set([...pathsTo(at), ...pathsTo(place)])]);
  return { at, place, way, untrusted };
}

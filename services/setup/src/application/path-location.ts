// Finds where a path of a scope leads on this host. A path such as /opt/shop/current is often a link that the
// application's user makes, and that user could point it anywhere (A1).
import { existsSync, lstatSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { bytesOf } from '@koi/lib/base/raw-path';
import { ForeignLinkError, GuardedPath } from '@koi/lib/config/guarded-path';
import { pathsTo } from '@koi/lib/installation/differences';
import type { Location } from '@koi/lib/installation/installation-request';
import { entriesAt } from '@koi/lib/installation/survey';
import { placeOf } from '@koi/lib/installation/tree-walk';

/** Returns a link along the path that a user other than root can change, unless that user also owns its target. */
function untrustedLinkTo(path: string): string | undefined {
  const existing = pathsTo(bytesOf(path).toString()).findLast(existsSync) ?? '/';
  try {
    new GuardedPath(existing)[Symbol.dispose]();
    return undefined;
  } catch (error) {
    if (!(error instanceof ForeignLinkError)) throw error;
    const { uid } = statSync(existing);
    const linkOwners = [lstatSync(error.link), statSync(dirname(error.link))].map((one) => one.uid);
    return uid !== 0 && linkOwners.includes(uid) ? undefined : error.link;
  }
}

/** Returns where a path lies and where it leads on this host, with the directories and links along the way. */
export function locate(path: string): Location {
  const [at, place] = [join(placeOf(dirname(path)), basename(path)), placeOf(path)];
  const way = entriesAt([...new Set([...pathsTo(at), ...pathsTo(place)])]);
  return { at, place, way, untrusted: untrustedLinkTo(path) };
}

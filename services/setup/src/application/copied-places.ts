// Finds where root may read or write the files of a scope. A path such as /opt/shop/current is often a link that the
// application's user makes, and that user could let it lead anywhere (A1).
import { lstatSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { bytesOf, rawOf } from '@koi/lib/base/raw-path';
import { ForeignLinkError, GuardedPath } from '@koi/lib/config/guarded-path';
import { shownPath } from '@koi/lib/installation/manifest';
import { isWithin } from '@koi/lib/services/file-directories';
import { refused } from '@koi/lib/terminal/command-failure';

/** Converts the path of a manifest to an ordinary one. Throws if it is not valid UTF-8. */
export function textOfPath(raw: string): string {
  const text = bytesOf(raw).toString();
  if (rawOf(text) === raw) return text;
  throw refused(
    `the name ${shownPath(raw)} is not valid UTF-8`,
    'copy or remove that file by hand',
  );
}

/**
 * Returns the place of an existing path, without links. Throws if another user's link leads to something that this user
 * does not own.
 */
export function trustedPlaceOf(path: string): string {
  const place = realpathSync.native(path);
  try {
    new GuardedPath(path)[Symbol.dispose]();
  } catch (error) {
    if (!(error instanceof ForeignLinkError)) throw error;
    const { uid } = statSync(place);
    const makers = [lstatSync(error.link), statSync(dirname(error.link))].map((one) => one.uid);
    if (uid === 0 || !makers.includes(uid))
      throw refused(
        `${error.link} is a link that a user other than root can change, ` +
          `and it points to ${place}, which that user does not own`,
        'make that user the owner of the target, or make root the owner of the link and the directories above it',
      );
  }
  return place;
}

/** Returns a function that gives the place of an entry. `places`: that of each path in the scope. */
export function placeFinder(places: ReadonlyMap<string, string>) {
  return (path: string): string => {
    const [root, place] = [...places].find(([one]) => isWithin(path, one)) ?? [];
    if (root === undefined || /\/\.\.?(\/|$)|\/\//.test(path))
      throw refused(`${shownPath(path)} is not among the service's paths`);
    return place + textOfPath(path.slice(root.length));
  };
}

/** Calls `use` with a path to the same place that nobody can redirect. Its last part may be a link. */
export function withPinned<Result>(place: string, use: (pinned: string) => Result): Result {
  const name = place.slice(place.lastIndexOf('/') + 1);
  // The guard would follow a link of root that has this name.
  using guard = new GuardedPath(`${dirname(place)}/.koi-guard`);
  const directory = dirname(guard.pinned);
  try {
    return use(`${directory}/${name}`);
  } catch (error) {
    if (error instanceof Error) error.message = error.message.replaceAll(directory, dirname(place));
    throw error;
  }
}

// Prevents a copy of a unit's program without the rest of its application. Otherwise a host would count as READY with
// the master's /opt/shop/bin/server, although the rest of /opt/shop is missing or outdated.
import { dirname } from 'node:path';
import { fileDifferences } from '@koi/lib/installation/differences';
import { type Manifest, shownPath } from '@koi/lib/installation/manifest';
import { isInScope, type Scope } from '@koi/lib/installation/scope';
import { SHARED_DIRECTORIES } from '@koi/lib/settings/same-setting';

/** Besides the system's directories, these hold the units or programs of any application. */
const SHARED_PLACES =
  /\/systemd(\/|$)|^\/etc\/(containers|cron)|^\/usr\/local\/[^/]+$|^\/home\/[^/]+$/;

/** Returns the directory of the application to which a unit's file belongs, or undefined if it stands alone. */
export function applicationOf(file: string): string | undefined {
  const isShared = (path: string) => SHARED_DIRECTORIES.includes(path) || SHARED_PLACES.test(path);
  const directory = dirname(file).replace(/(?<=.)\/s?bin$/, '');
  return isShared(directory) || directory === '/var/www' ? undefined : directory;
}

/**
 * Returns why a program must not be copied into its application's directory, or undefined if it may. The manifests are
 * those of that directory, and `scopes` those of all the master's services.
 */
export function whyIncomplete(
  directory: string,
  own: Manifest,
  master: Manifest,
  scopes: readonly Scope[],
): string | undefined {
  const left = fileDifferences(own, master).find(
    ({ kind, entry }) =>
      (kind === 'lacking' || kind === 'content') &&
      entry.kind !== 'directory' &&
      !entry.path.endsWith('.log') &&
      !scopes.some((scope) => isInScope(entry.path, scope)),
  );
  return (
    left &&
    `${shownPath(directory)} also differs in files that koi does not compare, such as ` +
      `${shownPath(left.entry.path)}: install the master's release there, or add that directory to same.paths`
  );
}

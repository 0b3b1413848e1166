// Keeps a copy from passing a unit's program off as its whole application. A host with /opt/shop/bin/server, and
// nothing else of /opt/shop, would count as READY.
import { type Manifest, shownPath } from '@koi/lib/installation/manifest';
import { isInScope, type Scope } from '@koi/lib/installation/scope';

/**
 * Returns why a program must not be copied into a directory that the host lacks, or undefined if it may. `contents`:
 * the master's manifest of that directory. `scopes`: those of all its services.
 */
export function whyIncomplete(
  directory: string,
  contents: Manifest,
  scopes: readonly Scope[],
): string | undefined {
  const left = contents.entries.find(
    ({ path, kind }) => kind !== 'directory' && !scopes.some((scope) => isInScope(path, scope)),
  );
  return (
    left &&
    `that host lacks all of ${shownPath(directory)}, including files that koi does not compare, such as ` +
      `${shownPath(left.path)}: install the application there, or add that directory to same.paths`
  );
}

// Checks the paths that services name in `same`, for `koi-admin check-config`. koi-runner only warns of a tree that is
// too large, since a comparison must not keep a service down.
import { join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Config } from '@koi/lib/config/config';
import type { ConfigProblem } from '@koi/lib/config/config-error';
import { readConfigText } from '@koi/lib/config/config-file';
import { ConfigSource } from '@koi/lib/config/config-source';
import { copiedDirectoriesOf, scopeOf } from '@koi/lib/installation/scope';
import { TooLargeError, walkTree } from '@koi/lib/installation/tree-walk';
import { type FolderEntry, pathOf } from '@koi/lib/services/service-place';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';

/** Returns an error for each service among those of all groups whose paths are too large to compare. */
export async function checkComparedPaths(
  entries: readonly FolderEntry[],
  { runner }: Config,
  warn: (text: string) => void,
): Promise<readonly ConfigProblem[]> {
  const copied = entries.flatMap(({ place }) =>
    place.kind === 'directory' ? copiedDirectoriesOf(place.settings) : [],
  );
  const problems: ConfigProblem[] = [];
  for (const entry of entries) {
    if (entry.same === undefined) continue;
    try {
      walkTree(scopeOf(entry.name, entry.same, runner.differs, copied));
    } catch (error) {
      if (error instanceof TooLargeError) {
        const file = join(pathOf(entry), SERVICE_FILE);
        const source = new ConfigSource(
          await readConfigText(file, { regularFileOnly: true }),
          file,
        );
        problems.push(source.atValue(['same', 'paths'], error.message));
      } else {
        const cause = hasCode(error, 'EACCES') ? 'run the command as root' : String(error);
        warn(`${entry.name}: the size of same.paths was not checked: ${cause}`);
      }
    }
  }
  return problems;
}

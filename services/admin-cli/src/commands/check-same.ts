// Checks the paths that services name in `same`, for `koi-admin check-config`. koi-runner only warns of a tree that is
// too large, since a comparison must not keep a service down.
import { join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Config } from '@koi/lib/config/config';
import type { ConfigProblem } from '@koi/lib/config/config-error';
import { readConfigText } from '@koi/lib/config/config-file';
import { ConfigSource } from '@koi/lib/config/config-source';
import { managedPaths } from '@koi/lib/installation/managed-paths';
import { shownPath } from '@koi/lib/installation/manifest';
import { isInScope, scopeOf, withoutManaged } from '@koi/lib/installation/scope';
import { surveyTree } from '@koi/lib/installation/survey';
import { TooLargeError, walkTree } from '@koi/lib/installation/tree-walk';
import { type FolderEntry, pathOf } from '@koi/lib/services/service-place';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';

/**
 * A list of up to this many files always fits. Larger trees need a survey, which is slow because it reads every file.
 */
const FILES_THAT_ALWAYS_FIT = 4_000;

/** Returns an error for each service, in any group, whose paths are too large to compare. */
export async function checkComparedPaths(
  entries: readonly FolderEntry[],
  { runner }: Config,
  warn: (text: string) => void,
): Promise<readonly ConfigProblem[]> {
  const managed = await managedPaths(entries);
  const problems: ConfigProblem[] = [];
  for (const entry of entries) {
    if (entry.same === undefined) continue;
    try {
      const named = scopeOf(entry.name, entry.same, runner.differs);
      const tree = walkTree(withoutManaged(named, managed));
      for (const path of named.paths.filter((one) => !isInScope(one, tree.scope)))
        warn(
          `${entry.name}: ${shownPath(path)} is neither compared nor copied, ` +
            'because a service manages it: remove it from same.paths',
        );
      if (tree.files.length > FILES_THAT_ALWAYS_FIT) surveyTree(tree);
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

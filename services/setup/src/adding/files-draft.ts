// Names a new service of the agent `files`, and refuses its settings before any host reads the directories.
import { basename } from 'node:path';
import {
  objectionToDirectory,
  objectionToExclude,
  tidyPath,
} from '@koi/lib/services/file-directories';
import { overlap } from '@koi/lib/services/files-rules';
import { type InstalledService, listIn, type Written } from '@koi/lib/services/host-inventory';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { misused, refused } from '@koi/lib/terminal/command-failure';

function directoriesOf({ written }: InstalledService): readonly string[] {
  return written['agent'] === 'files' ? listIn(written, 'directory') : [];
}

/** Returns the name of the service that has the first directory, so that a command continues, or else a free one. */
export function filesName(typed: Written, all: readonly InstalledService[]): string {
  const [first] = listIn(typed, 'directory').map(tidyPath);
  if (first === undefined) return 'files';
  const same = all.find((one) => directoriesOf(one).map(tidyPath).includes(first));
  const stem = `files-${basename(first)
    .toLowerCase()
    .replaceAll(/[^\w-]/g, '_')
    .slice(0, 20)}`;
  const names = ['files', stem, ...all.map((_, index) => `${stem}-${index + 2}`)];
  return same?.name ?? names.find((name) => all.every((one) => one.name !== name)) ?? stem;
}

export function requireFilesSettings(typed: Written, others: readonly InstalledService[]): void {
  const paths = listIn(typed, 'directory');
  for (const [index, path] of paths.entries()) {
    const objection = objectionToDirectory(path, paths.slice(0, index));
    if (objection !== undefined) throw misused(`directory: ${path} ${objection}`);
    const owner = others
      .filter(({ written }) => hasRole(written['agent'], 'files', 'volume'))
      .find(({ written }) => listIn(written, 'directory').some((other) => overlap(path, other)));
    if (owner !== undefined)
      throw refused(
        `${path} overlaps with a directory of the service ${owner.name}`,
        'leave it out, or change that service',
      );
  }
  const wrong = listIn(typed, 'exclude').find(objectionToExclude);
  if (wrong !== undefined) throw misused(`exclude: ${wrong} ${objectionToExclude(wrong)}`);
}

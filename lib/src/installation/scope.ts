// Decides what one host compares for a service: the packages and paths in its key `same`, without the intended
// differences, and without the directories that the agent `files` copies.
import { basename } from 'node:path';
import * as v from 'valibot';
import { rawOf } from '../base/raw-path.ts';
import type { SameSetting } from '../base/service-action.ts';
import { packagesIn, pathsIn } from '../config/intended-differences.ts';
import { isWithin, tidyPath } from '../services/file-directories.ts';
import { Names } from '../services/host-inventory.ts';
import type { ScriptSettings } from '../services/service-description.ts';

/** Its paths have one character for each byte, like those of a manifest. */
export const Scope = v.object({
  packages: Names,
  paths: Names,
  skipped: Names,
  /** The packages in `runner.differs`. They do not count even if they own a compared file. */
  skippedPackages: v.optional(Names),
});

export type Scope = v.InferOutput<typeof Scope>;

/** The names of files that editors, package managers and people leave behind. Most applications ignore them. */
const LEFTOVER_ENDING =
  /(~|\.(dpkg|ucf)-\w+|\.rpm(new|save|orig)|\.(bak|orig|koi-former|koi-draft))$/;
const LEFTOVER_NAME = /^(\..*\.sw[a-p]|#.*#|\.#.*|__pycache__|\.git|lost\+found)$/;

/** Whether the file or directory with this name is left out of the comparison of a directory. */
export function isLeftover(name: string, directory: string): boolean {
  // Debian's nginx includes sites-enabled/*, and so reads every file there that is not hidden.
  if (directory.endsWith('-enabled') && !name.startsWith('.')) return false;
  return LEFTOVER_ENDING.test(name) || LEFTOVER_NAME.test(name);
}

/** Returns the directories that a service copies, if it has the agent `files` or `drbd`. */
export function copiedDirectoriesOf(
  settings: Pick<ScriptSettings, 'agent' | 'isLocalAgent' | 'variables'> | undefined,
): readonly string[] {
  if (
    settings === undefined ||
    settings.isLocalAgent ||
    !['files', 'drbd'].includes(basename(settings.agent))
  )
    return [];
  return settings.variables['KOI_SET_DIRECTORY']?.split('\n').filter(Boolean) ?? [];
}

/** Returns a service's scope on a host with this `runner.differs`. `copied`: those of `files` and `drbd`. */
export function scopeOf(
  service: string,
  { packages, paths }: SameSetting,
  differs: readonly string[],
  copied: readonly string[],
): Scope {
  const outer = paths.filter((path) => !paths.some((one) => one !== path && isWithin(path, one)));
  const named = { packages, paths: outer.map(rawOf), skipped: [] };
  return withoutDifferences(service, named, [...differs, ...copied]);
}

/** Takes the entries of a host's `runner.differs` out of a service's scope. */
export function withoutDifferences(
  service: string,
  scope: Scope,
  differs: readonly string[],
): Scope {
  if (differs.includes(service) || differs.includes(`${service}.same`))
    return { packages: [], paths: [], skipped: [] };
  const skipped = [...scope.skipped, ...pathsIn(differs).map(tidyPath).map(rawOf)];
  const paths = scope.paths.filter((path) => !skipped.some((one) => isWithin(path, one)));
  const skippedPackages = [...(scope.skippedPackages ?? []), ...packagesIn(differs)];
  return {
    packages: scope.packages.filter((name) => !packagesIn(differs).includes(name)),
    paths,
    skipped: skipped.filter((one) => paths.some((path) => isWithin(one, path))),
    ...(skippedPackages.length > 0 && { skippedPackages }),
  };
}

export function isInScope(path: string, { paths, skipped }: Scope): boolean {
  return paths.some((one) => isWithin(path, one)) && !skipped.some((one) => isWithin(path, one));
}

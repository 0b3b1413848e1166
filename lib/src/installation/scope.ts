// Decides what one host compares for a service: the packages and paths in its key `same`, without the intended
// differences, and without what any service manages. `walkTree` narrows it further, by the host's links and mounts.
import * as v from 'valibot';
import { rawOf } from '../base/raw-path.ts';
import type { SameSetting } from '../base/service-action.ts';
import { packagesIn, pathsIn } from '../config/intended-differences.ts';
import { isWithin, tidyPath } from '../services/file-directories.ts';
import { Names } from '../services/host-inventory.ts';
import { ImpliedPaths, isImplied } from './implied-paths.ts';
import { isHostsOwnUnitFile, isOfUnits, UnitFiles } from './unit-scope.ts';

/** Its paths have one character for each byte, like those of a manifest. */
export const Scope = v.object({
  packages: Names,
  paths: Names,
  skipped: Names,
  /** The packages in `runner.differs`. They do not count even if they own a compared file. */
  skippedPackages: v.optional(Names),
  /** The paths that services manage. Each host leaves them out of `paths`, even if a link gives them another name. */
  managed: v.optional(Names),
  unitFiles: v.optional(UnitFiles),
  implied: v.optional(ImpliedPaths),
});

export type Scope = v.InferOutput<typeof Scope>;

/** Removes what this host does not compare from a scope. Apply it again after adding a path. */
export type Narrowing = (scope: Scope) => Scope;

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

/** Returns a service's scope on a host with this `runner.differs`. */
export function scopeOf(
  service: string,
  { packages, paths }: SameSetting,
  differs: readonly string[],
): Scope {
  return withoutDifferences(service, { packages, paths: paths.map(rawOf), skipped: [] }, differs);
}

/** Takes the paths that services manage out of a scope. */
export function withoutManaged(scope: Scope, managed: readonly string[]): Scope {
  const all = new Set([...(scope.managed ?? []), ...managed.map(rawOf)]);
  return { ...withoutPaths(scope, [...all]), managed: [...all] };
}

function withoutPaths(scope: Scope, unwanted: readonly string[]): Scope {
  const paths = scope.paths.filter((path) => !unwanted.some((one) => isWithin(path, one)));
  const skipped = [...new Set([...scope.skipped, ...unwanted])];
  return {
    ...scope,
    paths,
    skipped: skipped.filter((one) => paths.some((path) => isWithin(one, path))),
  };
}

/** Takes the entries of a host's `runner.differs` out of a service's scope. */
export function withoutDifferences(
  service: string,
  scope: Scope,
  differs: readonly string[],
): Scope {
  if (differs.includes(service) || differs.includes(`${service}.same`))
    return { packages: [], paths: [], skipped: [] };
  const skippedPackages = [...(scope.skippedPackages ?? []), ...packagesIn(differs)];
  const paths = scope.paths
    .filter((path) => !(differs.includes(`${service}.unit-file`) && isOfUnits(path, scope)))
    .filter((path) => !scope.implied?.[path]?.every((name) => skippedPackages.includes(name)));
  return {
    ...withoutPaths({ ...scope, paths }, pathsIn(differs).map(tidyPath).map(rawOf)),
    packages: scope.packages.filter((name) => !packagesIn(differs).includes(name)),
    ...(skippedPackages.length > 0 && { skippedPackages }),
  };
}

/** Returns advice on how to exclude this path from the comparison. */
export function howToDrop(path: string, scope: Scope): string {
  if (isImplied(path, scope)) return 'list it in runner.differs';
  return isOfUnits(path, scope) ? 'correct the unit' : 'remove it from same.paths';
}

/** Returns the innermost path of the scope that contains this one. */
export function rootOf(path: string, { paths }: Pick<Scope, 'paths'>): string | undefined {
  return paths.filter((one) => isWithin(path, one)).sort((a, b) => b.length - a.length)[0];
}

/** A path inside a skipped mount point is in the scope if the scope names it. */
export function isInScope(path: string, scope: Scope): boolean {
  const root = rootOf(path, scope);
  const skips = (one: string) => isWithin(path, one) && one.length > (root ?? '').length;
  return root !== undefined && !scope.skipped.some(skips) && !isHostsOwnUnitFile(path);
}

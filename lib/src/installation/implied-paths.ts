// Decides which paths a service's packages imply. They are compared and copied even if `same` does not list them, since
// a web server may get a module at any time.
import * as v from 'valibot';
import { isWithin } from '../services/file-directories.ts';
import { Names } from '../services/host-inventory.ts';

/** For each implied path, the packages that imply it. */
export const ImpliedPaths = v.record(v.string(), Names);

export type ImpliedPaths = v.InferOutput<typeof ImpliedPaths>;

interface ImplyingScope {
  readonly packages: readonly string[];
  readonly paths: readonly string[];
  readonly implied?: ImpliedPaths | undefined;
}

const PHP = '/etc/php';

/** Whether a package runs PHP. All of these share /etc/php, which none of them owns by its name or its files. */
export function runsPhp(name: string): boolean {
  return /(^|-)php[\d.]*(-|$)/.test(name);
}

/** Returns the packages that make these run PHP, but have no file in /etc by which a survey could find them. */
export function phpPluginsFor(packages: readonly string[]): readonly string[] {
  return packages.some((name) => /^uwsgi(-|$)/.test(name)) ? ['uwsgi-plugin-php'] : [];
}

export function pathsImpliedBy(packages: readonly string[]): ImpliedPaths {
  const reasons = packages.filter(runsPhp);
  return reasons.length === 0 ? {} : { [PHP]: reasons };
}

/**
 * Returns the paths that the named packages and the suppliers of these files imply. `compared` has the packages that
 * count on this host.
 */
export function impliedPathsOf(
  named: ImplyingScope,
  compared: Pick<ImplyingScope, 'packages'>,
  files: readonly { readonly path: string; readonly supplier?: string | undefined }[],
): ImpliedPaths {
  // Otherwise the path would keep itself in the scope after the module has been removed.
  const suppliers = files.flatMap(({ path, supplier }) => (!isWithin(path, PHP) && supplier) || []);
  const names = new Set([...named.packages, ...suppliers, ...phpPluginsFor(named.packages)]);
  return pathsImpliedBy(compared.packages.filter((name) => names.has(name)));
}

/** Adds the implied paths to a scope, unless it names them already. */
export function withImpliedPaths<Scope extends ImplyingScope>(
  scope: Scope,
  implied: ImpliedPaths,
): Scope {
  const added = Object.entries(implied).filter(([path]) => !scope.paths.includes(path));
  if (added.length === 0) return scope;
  const paths = [...scope.paths, ...added.map(([path]) => path)];
  return { ...scope, paths, implied: Object.fromEntries(added) };
}

/** Whether this path is in the scope only because a package implies it. Such a path may be missing on a host. */
export function isImplied(path: string, { implied }: ImplyingScope): boolean {
  return implied?.[path] !== undefined;
}

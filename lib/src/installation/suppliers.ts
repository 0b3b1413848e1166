// Finds the suppliers of a scope: the packages that own a compared file in /etc, or the target of a compared link. They
// are compared as if `same` named them, since a server cannot start with the configuration of a missing module.
import { hash } from 'node:crypto';
import { isWithin } from '../services/file-directories.ts';
import { impliedPathsOf, phpPluginsFor, withImpliedPaths } from './implied-paths.ts';
import {
  filesOfPackages,
  filesOfUcf,
  installedPackages,
  packageDatabaseStamp,
} from './installed-packages.ts';
import type { Manifest } from './manifest.ts';
import { isInScope, type Narrowing, type Scope } from './scope.ts';
import { type FoundFile, walkTree } from './tree-walk.ts';

export interface Suppliers {
  /** Changes with the package database, and with the list of places. */
  readonly stamp: string;
  /** The package of each place that exactly one package owns. */
  readonly byPlace: ReadonlyMap<string, string>;
}

/** Returns the paths to look up in the package database to find a file's supplier, in order of preference. */
function placesOf({ place, stats, target }: FoundFile): readonly string[] {
  const isConfiguration = !stats.isDirectory() && isWithin(place, '/etc');
  return [...(target ? [target] : []), ...(isConfiguration ? [place] : [])];
}

/** Returns the package of each of these places that exactly one package owns. */
export function ownersOf(places: ReadonlySet<string>): ReadonlyMap<string, string> {
  const owners = new Map<string, string>();
  const shared = new Set<string>();
  for (const [name, paths] of [...filesOfPackages([]), ...filesOfUcf()])
    for (const path of paths) {
      // A package may list in /lib what is in /usr/lib.
      const place = /^\/(s?bin|lib)/.test(path) && !places.has(path) ? `/usr${path}` : path;
      if (!places.has(place)) continue;
      if ((owners.get(place) ?? name) !== name) shared.add(place);
      owners.set(place, name);
    }
  return new Map([...owners].filter(([place]) => !shared.has(place)));
}

/** Returns `earlier` if it still applies, because reading the lists of all packages is slow. */
export function findSuppliers(files: readonly FoundFile[], earlier?: Suppliers): Suppliers {
  const places = new Set(files.flatMap(placesOf));
  const database = packageDatabaseStamp();
  const stamp = hash('sha256', [database, ...places].join('\0'));
  if (stamp === earlier?.stamp) return earlier;
  return { stamp, byPlace: places.size === 0 || database === '' ? new Map() : ownersOf(places) };
}

export function supplierOf(file: FoundFile, { byPlace }: Suppliers): string | undefined {
  return placesOf(file)
    .map((place) => byPlace.get(place))
    .find(Boolean);
}

/** Returns the package names that a scope neither includes nor excludes yet. */
function newTo({ packages, skippedPackages = [] }: Scope, names: Iterable<string>) {
  return [...new Set(names)]
    .filter((name) => !packages.includes(name) && !skippedPackages.includes(name))
    .sort();
}

/** Adds the installed suppliers and PHP plugins to a scope. Also returns its installed packages. */
export function widenScope(scope: Scope, { byPlace }: Suppliers) {
  const candidates = newTo(scope, [...byPlace.values(), ...phpPluginsFor(scope.packages)]);
  const packages = [...installedPackages([...scope.packages, ...candidates])];
  const added = newTo(
    scope,
    packages.map(({ name }) => name),
  );
  return { scope: { ...scope, packages: [...scope.packages, ...added] }, packages };
}

function walkForSuppliers(scope: Scope) {
  const { files } = walkTree(scope);
  const suppliers = findSuppliers(files);
  return {
    scope: widenScope(scope, suppliers).scope,
    files: files.map((file) => ({ path: file.path, supplier: supplierOf(file, suppliers) })),
  };
}

/** Returns the scope with this host's suppliers, and the paths that its packages imply. Throws like `walkTree`. */
export function scopeWithSuppliers(named: Scope, narrow: Narrowing = (scope) => scope): Scope {
  const { scope, files } = walkForSuppliers(narrow(named));
  const wider = withImpliedPaths(named, impliedPathsOf(named, scope, files));
  return wider === named ? scope : walkForSuppliers(narrow(wider)).scope;
}

/** Adds the master's suppliers and PHP plugins to a standby's manifest. Its own survey misses those that it lacks. */
export function withSuppliersOf(
  master: Manifest,
  own: Manifest,
  lookUp = installedPackages,
): Manifest {
  const names = newTo(own.scope, [
    ...master.entries.flatMap(({ path, supplier }) =>
      supplier !== undefined && isInScope(path, own.scope) ? supplier : [],
    ),
    ...phpPluginsFor(own.scope.packages).filter((name) => master.scope.packages.includes(name)),
  ]);
  return {
    ...own,
    scope: { ...own.scope, packages: [...own.scope.packages, ...names] },
    packages: [...own.packages, ...lookUp(names)],
  };
}

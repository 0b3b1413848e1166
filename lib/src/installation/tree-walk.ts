// Lists the files in a scope with their status, without reading them. Only a path that the scope names may be a link
// that is followed, such as /opt/shop/current. The walk enters no mount point, and nothing that a service manages.
import { lstatSync, readdirSync, readlinkSync, realpathSync, type Stats, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { MISSING, unless } from '../base/files.ts';
import { bytesOf } from '../base/raw-path.ts';
import { isWithin } from '../services/file-directories.ts';
import { pathsTo } from './differences.ts';
import { BYTES_MAX, FILES_MAX, type MountState, shownPath } from './manifest.ts';
import { mountPoints } from './mount-points.ts';
import { isLeftover, rootOf, type Scope } from './scope.ts';
import { isHostsOwnUnitFile } from './unit-scope.ts';

export interface FoundFile {
  /** Its path as the scope names it, and as it is on this host. Both have one character for each byte. */
  readonly path: string;
  readonly place: string;
  readonly stats: Stats;
  /** A link's final target, or empty if it dangles. Undefined for other files, and for /run or a managed path. */
  readonly target?: string | undefined;
  /** The mount point of a link's target, if that file system is not in /etc/fstab. */
  readonly targetMount?: string | undefined;
}

export interface Tree {
  /** What the walk has covered on this host. */
  readonly scope: Scope;
  /** A directory comes before its contents. */
  readonly files: readonly FoundFile[];
  /** For each path of the scope that leads through a link, where it ends. */
  readonly targets: Readonly<Record<string, string>>;
  readonly mounts: Readonly<Record<string, MountState>>;
  /** The paths that the walk has found but left out. */
  readonly ignored: readonly string[];
}

/** Thrown for paths that are too large to compare. */
export class TooLargeError extends Error {
  constructor(path: string, excess: string) {
    super(
      `${shownPath(path)} is too large to compare, because the service's paths contain ${excess}. ` +
        'In same.paths, list smaller parts of it or a file that contains its version. ' +
        'Or list its logs and caches in runner.differs on all hosts',
    );
    this.name = 'TooLargeError';
  }
}

/** Converts a raw path for a system call. An ASCII path stays a string, since buffers would halve a walk's speed. */
export function systemPath(raw: string): string | Buffer {
  return /[\x80-\xff]/.test(raw) ? bytesOf(raw) : raw;
}

function targetOfLink(place: string, managed: readonly string[]): string | undefined {
  try {
    const next = resolve(dirname(place), readlinkSync(systemPath(place), 'latin1'));
    // A socket there exists only while the application runs, so a standby lacks it.
    if (/^(\/var)?\/run\//.test(next)) return undefined;
    // A standby also lacks the files on a disk that a service mounts.
    if (managed.some((one) => isWithin(placeOf(next), one))) return undefined;
    return realpathSync.native(systemPath(place), 'latin1');
  } catch {
    return '';
  }
}

/** Returns a path without symbolic links, as far as it exists. */
export function placeOf(path: string): string {
  const place = unless(MISSING, () => realpathSync.native(systemPath(path), 'latin1'));
  return place ?? join(placeOf(dirname(path)), basename(path));
}

/** Returns a text that is the same for all names of a file, whether by links or by bind mounts. */
function identityOf({ dev, ino }: Stats): string {
  return `${dev} ${ino}`;
}

function identitiesAt(paths: readonly string[]): readonly string[] {
  return paths.flatMap((path) => {
    const stats = unless(MISSING, () => statSync(systemPath(path)));
    return stats ? identityOf(stats) : [];
  });
}

/**
 * Lists the files in a scope. `redirected` maps some of its paths to other directories to list instead. Throws a
 * `TooLargeError`, or the system's error if a directory cannot be read.
 */
export function walkTree(named: Scope, redirected: Readonly<Record<string, string>> = {}): Tree {
  const files: FoundFile[] = [];
  const targets: Record<string, string> = {};
  const mounts: Record<string, MountState> = {};
  const ignored: string[] = [];
  const paths: string[] = [];
  const skipped = new Set(named.skipped);
  const points = mountPoints(placeOf);
  const isMountedOnDemand = (place: string) => points.get(place) === 'mounted';
  const managed = new Set(identitiesAt(named.managed ?? []));
  const managedPlaces = (named.managed ?? []).flatMap((path) => [
    placeOf(path),
    join(placeOf(dirname(path)), basename(path)),
  ]);
  const sizes = new Map<string, { files: number; bytes: number }>();
  let bytes = 0;
  const largestIn = (measure: 'files' | 'bytes') =>
    [...sizes].sort(([, a], [, b]) => b[measure] - a[measure])[0]?.[0] ?? '';

  /** Returns a file's status if the file is to be compared. Otherwise it records why the file is left out. */
  function admit(path: string, place: string): Stats | undefined {
    const isInner = !sizes.has(path);
    const isOthers =
      (isInner && (skipped.has(path) || isHostsOwnUnitFile(path))) ||
      named.skipped.includes(place) ||
      managedPlaces.includes(place);
    const mount = isOthers ? undefined : points.get(place);
    if (mount !== undefined) mounts[path] ??= mount;
    if (!isOthers && !(isInner && mount)) {
      const stats = unless(MISSING, () => lstatSync(systemPath(place)));
      if (stats === undefined || !(stats.isFile() || stats.isDirectory() || stats.isSymbolicLink()))
        return undefined;
      if (!managed.has(identityOf(stats))) return stats;
    }
    skipped.add(path);
    return undefined;
  }

  function visit(path: string, place: string, size: { files: number; bytes: number }): void {
    const stats = admit(path, place);
    if (stats === undefined) {
      ignored.push(path);
      return;
    }
    const target = stats.isSymbolicLink() ? targetOfLink(place, managedPlaces) : undefined;
    const targetMount = target ? pathsTo(target).findLast(isMountedOnDemand) : undefined;
    files.push({ path, place, stats, target, targetMount });
    size.files += 1;
    size.bytes += stats.size;
    if (stats.isFile()) bytes += stats.size;
    if (files.length > FILES_MAX)
      throw new TooLargeError(
        largestIn('files'),
        `more than ${FILES_MAX.toLocaleString('en')} files`,
      );
    if (bytes > BYTES_MAX)
      throw new TooLargeError(largestIn('bytes'), `more than ${BYTES_MAX / 1_024 ** 3} GiB`);
    if (!stats.isDirectory()) return;
    const names = unless(MISSING, () => readdirSync(systemPath(place), 'latin1')) ?? [];
    for (const name of names.sort())
      if (isLeftover(name, path)) ignored.push(`${path}/${name}`);
      else visit(`${path}/${name}`, `${place}/${name}`, size);
  }

  for (const path of named.paths.toSorted()) {
    // An outer path covers this one, unless its walk has stopped at a mount point on the way.
    const outer = rootOf(path, { paths });
    const isBeyond = (point: string) => point !== outer && rootOf(point, { paths }) === outer;
    if (outer && !pathsTo(path).some((one) => one in mounts && isBeyond(one))) continue;
    const place = placeOf(redirected[path] ?? path);
    const way = pathsTo(place);
    const isManaged =
      managedPlaces.some((one) => isWithin(place, one)) ||
      identitiesAt(way).some((one) => managed.has(one));
    if (isManaged || named.skipped.includes(place)) continue;
    paths.push(path);
    skipped.delete(path);
    if (way.some((one) => points.get(one) === 'missing')) mounts[path] = 'missing';
    if (unless(MISSING, () => statSync(systemPath(place))) === undefined) continue;
    if (place !== path) targets[path] = place;
    const size = { files: 0, bytes: 0 };
    sizes.set(path, size);
    visit(path, place, size);
  }
  return { scope: { ...named, paths, skipped: [...skipped] }, files, targets, mounts, ignored };
}

// Lists the files in a scope with their status, without reading them. Only a path that the scope names may be a link
// that is followed, such as /opt/shop/current.
import { lstatSync, readdirSync, readlinkSync, realpathSync, type Stats } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { hasCode } from '../base/caught-error.ts';
import { bytesOf } from '../base/raw-path.ts';
import { BYTES_MAX, FILES_MAX, shownPath } from './manifest.ts';
import { isLeftover, type Scope } from './scope.ts';

export interface FoundFile {
  /** Its path as the scope names it, and as it is on this host. Both have one character for each byte. */
  readonly path: string;
  readonly place: string;
  readonly stats: Stats;
  /** Where a link ends. Empty: it leads nowhere. Undefined: it is no link, or leads into /run. */
  readonly target?: string | undefined;
}

export interface Tree {
  /** A directory comes before its contents. */
  readonly files: readonly FoundFile[];
  /** For each path of the scope that leads through a link, where it ends. */
  readonly targets: Readonly<Record<string, string>>;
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

/** Returns undefined if the file has disappeared, as files do while somebody changes a tree. */
export function unlessGone<Result>(look: () => Result): Result | undefined {
  try {
    return look();
  } catch (error) {
    if (hasCode(error, 'ENOENT') || hasCode(error, 'ENOTDIR')) return undefined;
    throw error;
  }
}

/** Converts a path for the system. Most are ASCII, and a buffer for each would double the time of a walk. */
export function systemPath(raw: string): string | Buffer {
  return /[\x80-\xff]/.test(raw) ? bytesOf(raw) : raw;
}

function targetOfLink(place: string): string | undefined {
  try {
    const next = resolve(dirname(place), readlinkSync(systemPath(place), 'latin1'));
    // A socket there exists only while the application runs, so a standby lacks it.
    if (/^(\/var)?\/run\//.test(next)) return undefined;
    return realpathSync.native(systemPath(place), 'latin1');
  } catch {
    return '';
  }
}

/** Throws a `TooLargeError`, or the system's error if a directory cannot be read. */
export function walkTree({ paths, skipped }: Scope): Tree {
  const files: FoundFile[] = [];
  const targets: Record<string, string> = {};
  const sizes = new Map<string, { files: number; bytes: number }>();
  let bytes = 0;
  const largestIn = (measure: 'files' | 'bytes') =>
    [...sizes].sort(([, a], [, b]) => b[measure] - a[measure])[0]?.[0] ?? '';

  function visit(path: string, place: string, size: { files: number; bytes: number }): void {
    if (skipped.includes(path) || skipped.includes(place)) return;
    const stats = unlessGone(() => lstatSync(systemPath(place)));
    if (stats === undefined || !(stats.isFile() || stats.isDirectory() || stats.isSymbolicLink()))
      return;
    files.push({
      path,
      place,
      stats,
      target: stats.isSymbolicLink() ? targetOfLink(place) : undefined,
    });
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
    const names = unlessGone(() => readdirSync(systemPath(place), 'latin1')) ?? [];
    for (const name of names.sort())
      if (!isLeftover(name, path)) visit(`${path}/${name}`, `${place}/${name}`, size);
  }

  for (const path of paths) {
    const place = unlessGone(() => realpathSync.native(systemPath(path), 'latin1'));
    if (place === undefined) continue;
    if (place !== path) targets[path] = place;
    const size = { files: 0, bytes: 0 };
    sizes.set(path, size);
    visit(path, place, size);
  }
  return { files, targets };
}

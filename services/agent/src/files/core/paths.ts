// The paths of users' files, and the patterns that leave some out.
import type { Duration, WallTime } from '@koi/lib/base/time';
import { isWithin, tidyPath, WORK_DIRECTORY } from '@koi/lib/services/file-directories';

/** An absolute path with one character for each byte, since a file's name need not be valid UTF-8. */
export type RawPath = string;

export function parentOf(path: RawPath): RawPath {
  return path.slice(0, path.lastIndexOf('/'));
}

/** Whether any directory above a path fulfils a condition. */
export function hasAncestor(path: RawPath, holds: (ancestor: RawPath) => boolean): boolean {
  for (let above = parentOf(path); above !== ''; above = parentOf(above))
    if (holds(above)) return true;
  return false;
}

/** Returns the database to which a SQLite log with this path would belong. Any other path is returned as it is. */
export function databaseOfLog(path: RawPath): RawPath {
  return path.replace(/-(wal|journal)$/, '');
}

const RPM_TRANSACTION_MAX: Duration = 3_600_000;

/**
 * Whether rpm may still need this file for an installation. It unpacks each file as `NAME;TIME`, with the start of its
 * transaction in hexadecimal seconds. An exclude pattern for that would also match the files of users.
 */
export function isBeingInstalled(path: RawPath, now: WallTime): boolean {
  const [, seconds] = /;([\da-f]{8})$/.exec(path) ?? [];
  if (seconds === undefined) return false;
  return Math.abs(now - 1_000 * Number.parseInt(seconds, 16)) < RPM_TRANSACTION_MAX;
}

/** Returns rsync's patterns for one directory. People may also write a whole path. */
export function patternsFor(directory: string, exclude: readonly string[]): readonly string[] {
  const own = exclude
    .map(tidyPath)
    .map((one) => (one.startsWith(`${directory}/`) ? one.slice(directory.length) : one));
  // An installation on a standby fails if dpkg's temporary files are taken away.
  return [`/${WORK_DIRECTORY}`, '/lost+found', '*.dpkg-new', '*.dpkg-tmp', ...own];
}

/** Returns a test of whether a path is copied: it lies in the directory, and rsync would not skip it or its parents. */
export function copiedIn(directory: RawPath, patterns: readonly string[]) {
  const sources = patterns.map((pattern) => {
    const source = RegExp.escape(pattern).replaceAll('\\?', '[^/]').replaceAll('\\*', '[^/]*');
    return `${pattern.startsWith('/') ? '^' : '/'}${source}`;
  });
  const excluded = new RegExp(`(${sources.join('|')})(/|$)`);
  return (path: RawPath): boolean =>
    isWithin(path, directory) && !excluded.test(path.slice(directory.length));
}

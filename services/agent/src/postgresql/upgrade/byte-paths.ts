// Reads files and directories whose names koi has not chosen. A name need not be UTF-8, so a path here is a byte path:
// a string with one character for each byte, like the text of a configuration file.
import { accessSync, constants, lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { GONE, unless } from '@koi/lib/base/files';
import { bytesOf } from '@koi/lib/base/raw-path';

/** The maximum number of symbolic links in one path, as in the kernel. */
const LINKS_MAX = 40;

/** The errors that mean that for postgres, and so for the server, there is nothing at a path. */
const OUT_OF_REACH = [...GONE, 'EACCES', 'ENAMETOOLONG', 'ERR_INVALID_ARG_VALUE'];

/**
 * Decodes a byte path (one character for each byte) as UTF-8, for messages and for functions that take ordinary
 * strings.
 */
export function decodePath(path: string): string {
  return bytesOf(path).toString();
}

/**
 * Returns the `lstat` of a path, so a symbolic link is not followed. Undefined if the path is missing or inaccessible.
 */
export function statusOf(path: string) {
  return unless(OUT_OF_REACH, () => lstatSync(bytesOf(path), { bigint: true }));
}

/** Returns the sorted paths of a directory's direct entries. Empty if it is missing or inaccessible. */
export function pathsBelow(directory: string): readonly string[] {
  const names = unless(OUT_OF_REACH, () => readdirSync(bytesOf(directory), 'latin1')) ?? [];
  return names.toSorted().map((name) => join(directory, name));
}

/** Returns the target of a symbolic link as it is written, without resolving it. */
export function targetOf(link: string): string {
  return readlinkSync(bytesOf(link), 'latin1');
}

/**
 * Returns a file's content, with one character for each byte. Empty unless the path leads to a regular file that
 * postgres may read.
 */
export function contentOf(path: string): string {
  if (!statusOf(resolveLinks(path))?.isFile()) return '';
  return unless(OUT_OF_REACH, () => readFileSync(bytesOf(path), 'latin1')) ?? '';
}

/** Whether this process has these access(2) rights on the path; by default, whether it may read it. */
export function permits(path: string, rights: number = constants.R_OK): boolean {
  try {
    accessSync(bytesOf(path), rights);
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns each symbolic link that the kernel follows for this absolute path, and last the resolved path. The path need
 * not exist.
 */
export function traceLinks(path: string): readonly string[] {
  const links: string[] = [];
  const left = path.split('/');
  let at = '/';
  for (let name = left.shift(); name !== undefined; name = left.shift()) {
    at = join(at, name);
    if (links.length === LINKS_MAX || !statusOf(at)?.isSymbolicLink()) continue;
    const target = targetOf(at);
    links.push(at);
    left.unshift(...target.split('/'));
    at = target.startsWith('/') ? '/' : dirname(at);
  }
  return [...links, at];
}

/** Returns an absolute path with all its symbolic links resolved. Unlike for realpath(3), it need not exist. */
export function resolveLinks(path: string): string {
  return traceLinks(path).at(-1) ?? path;
}

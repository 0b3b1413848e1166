// Looks at files that other people have named. A name need not be UTF-8, so a path here has one character for each
// byte, as the text of a configuration file has.
import { accessSync, constants, lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';

/** As the kernel allows. */
const LINKS_MAX = 40;

/** For postgres, and so for the server, there is nothing at such a path. */
const OUT_OF_REACH = [
  'ENOENT',
  'ENOTDIR',
  'EACCES',
  'ELOOP',
  'ENAMETOOLONG',
  'ERR_INVALID_ARG_VALUE',
];

export function bytesOf(path: string): Buffer {
  return Buffer.from(path, 'latin1');
}

/** The path for people. */
export function shown(path: string): string {
  return bytesOf(path).toString();
}

function ifReachable<Value>(look: () => Value): Value | undefined {
  try {
    return look();
  } catch (error) {
    if (OUT_OF_REACH.some((code) => hasCode(error, code))) return undefined;
    throw error;
  }
}

/** Of a link itself. */
export function statusOf(path: string) {
  return ifReachable(() => lstatSync(bytesOf(path), { bigint: true }));
}

export function pathsBelow(directory: string): readonly string[] {
  const names = ifReachable(() => readdirSync(bytesOf(directory), 'latin1')) ?? [];
  return names.toSorted().map((name) => join(directory, name));
}

export function targetOf(link: string): string {
  return readlinkSync(bytesOf(link), 'latin1');
}

/** Empty unless the path leads to a file that postgres may read. */
export function contentOf(path: string): string {
  if (!statusOf(resolved(path))?.isFile()) return '';
  return ifReachable(() => readFileSync(bytesOf(path), 'latin1')) ?? '';
}

/** `rights`: as for access(2). */
export function permits(path: string, rights: number = constants.R_OK): boolean {
  try {
    accessSync(bytesOf(path), rights);
    return true;
  } catch {
    return false;
  }
}

/** Each link that the kernel follows for this path, and then the path without links. It need not exist. */
export function trailOf(path: string): readonly string[] {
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

export function resolved(path: string): string {
  return trailOf(path).at(-1) ?? path;
}

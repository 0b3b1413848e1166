// Checks whether other users can change the file at a path. A user who can change a file that a daemon reads or runs
// can do everything that the daemon may do. So links are followed, and each directory on the way is checked, since
// its writers can replace everything below it.

import { accessSync, constants, lstatSync, statSync } from 'node:fs';
import { lstat, readlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasCode, messageOf } from '../base/caught-error.ts';
import { quotePath } from '../base/quote-path.ts';

/** The result of lstat and readlink for a path. */
export interface PathStatus {
  readonly owner: number;
  readonly mode: number;
  readonly kind: 'directory' | 'link' | 'other';
  /** Where a link points to; empty: it is not a link. */
  readonly target: string;
}

/** A cache of lstat results by path, kept for as long as the caller trusts them. */
export type PathStatusCache = Map<string, Promise<PathStatus | undefined>>;

/** Which parts of a path are checked. */
export interface PathCheckOptions {
  /** Whether the file itself is checked, or only the directories above it. */
  readonly itself?: boolean;
  /** Whether the file may belong to any user: only a user who can write to its directory could have put it there. */
  readonly anyOwner?: boolean;
}

const LINKS_MAX = 40;

const GROUP_WRITES = 0o020;
const OTHERS_WRITE = 0o002;
const STICKY = 0o1000;

/**
 * Returns a path's owner, mode, kind and link target, by lstat, and caches them in `seen`. Undefined after any error,
 * for example if the path does not exist.
 */
export function cachedPathStatus(
  path: string,
  seen: PathStatusCache,
): Promise<PathStatus | undefined> {
  return seen.getOrInsertComputed(path, () => readPathStatus(path));
}

/**
 * Returns the ways in which other users could change the file at a path, from the root down, in the order in which the
 * kernel follows it. Each ends with the command that repairs it: `/etc/koi is writable by its group (mode 0775):
 * chmod g-w /etc/koi`. Empty if only root and this user can change the file.
 */
export async function objectionsToPath(
  path: string,
  { itself = true, anyOwner = false }: PathCheckOptions = {},
  seenPaths: PathStatusCache = new Map(),
): Promise<string[]> {
  const root = await cachedPathStatus('/', seenPaths);
  // The owner of / counts as root: in a user namespace that is a user from outside of it.
  const trusted = new Set([0, process.geteuid?.() ?? 0, root?.owner ?? 0]);
  const found: string[] = [];
  const left = path.split('/').filter((name) => name !== '' && name !== '.');
  let at = '/';
  let links = 0;
  let link = '';
  /** Whether other users can create files in the current directory. */
  let open = false;
  for (let name = left.shift(); name !== undefined; name = left.shift()) {
    if (name === '..') {
      at = dirname(at);
      open = false;
      continue;
    }
    const here = join(at, name);
    const seen = await cachedPathStatus(here, seenPaths);
    // A missing file is reported by the code that opens it. It only matters here if others could create it.
    if (seen === undefined) {
      if (open && link !== '') {
        found.push(`${here} does not exist, and others could create it: rm ${quotePath(link)}`);
      }
      break;
    }
    const last = left.length === 0;
    if (seen.kind === 'link') {
      links += 1;
      if (links > LINKS_MAX) break;
      link = here;
      if (!trusted.has(seen.owner)) found.push(foreign(here, seen.owner, true));
      left.unshift(...seen.target.split('/').filter((part) => part !== '' && part !== '.'));
      if (!seen.target.startsWith('/')) continue;
      at = '/';
      open = false;
      continue;
    }
    at = here;
    if (last && !itself) break;
    if (!trusted.has(seen.owner) && !(last && anyOwner)) found.push(foreign(here, seen.owner));
    // In a sticky directory users can only replace their own files.
    const shared = !last && seen.kind === 'directory' && (seen.mode & STICKY) !== 0;
    const written = writable(here, seen.mode);
    open = written !== undefined;
    if (written !== undefined && !shared) found.push(written);
  }
  // A link may lead through the same directory again.
  return [...new Set(found)];
}

/** Returns a message with the remedy if a secret file's mode gives its group or others any access, else undefined. */
export function whyNotPrivate(
  path: string,
  { mode }: Pick<PathStatus, 'mode'>,
): string | undefined {
  if ((mode & 0o077) === 0) return undefined;
  const text = `${path} can be opened by users other than its owner (mode ${octal(mode)})`;
  return `${text}: chmod 0600 ${quotePath(path)}`;
}

/** Returns the message about a file or link that belongs to an untrusted user. */
function foreign(path: string, owner: number, link = false): string {
  const what = link ? `the link ${path}` : path;
  const text = `${what} belongs to user ${owner}, who is neither root nor the user of this process`;
  return `${text}: chown ${link ? '-h ' : ''}root ${quotePath(path)}`;
}

/**
 * Returns a message if the group or everybody may write to the path, else undefined. A group's write permission counts
 * even for the owner's own group: others may join it unnoticed.
 */
function writable(path: string, mode: number): string | undefined {
  const group = (mode & GROUP_WRITES) !== 0;
  const others = (mode & OTHERS_WRITE) !== 0;
  if (!group && !others) return undefined;
  const text = `${path} is writable by ${others ? 'everybody' : 'its group'} (mode ${octal(mode)})`;
  return `${text}: chmod ${group ? 'g' : ''}${others ? 'o' : ''}-w ${quotePath(path)}`;
}

/** Formats the permissions of a mode as chmod takes them: `0644`. */
export function octal(mode: number): string {
  return (mode & 0o7777).toString(8).padStart(4, '0');
}

async function readPathStatus(path: string): Promise<PathStatus | undefined> {
  try {
    const found = await lstat(path);
    const target = found.isSymbolicLink() ? await readlink(path) : '';
    const kind = found.isSymbolicLink() ? 'link' : found.isDirectory() ? 'directory' : 'other';
    return { owner: found.uid, mode: found.mode & 0o7777, kind, target };
  } catch {
    return undefined;
  }
}

/**
 * Returns why this user cannot execute the file, or '' if it can. The text continues a sentence that starts with the
 * file's name, and may include the remedy.
 */
export function whyNotExecutable(file: string): string {
  try {
    const found = statSync(file);
    if (found.isDirectory()) return 'is a directory, not an executable';
    if (!found.isFile()) return 'is not a file';
    if ((found.mode & 0o111) === 0) return `is not executable: chmod +x ${quotePath(file)}`;
    accessSync(file, constants.X_OK);
    return '';
  } catch (error) {
    if (hasCode(error, 'ENOENT')) {
      const isLink = lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true;
      return isLink ? 'is a link to a missing file' : 'does not exist';
    }
    if (hasCode(error, 'ELOOP')) return 'is a link that leads back to itself';
    if (!hasCode(error, 'EACCES')) return `cannot be accessed (${messageOf(error)})`;
    const what =
      'its mode, the directories above it, and whether its file system is mounted noexec';
    return `cannot be executed by user ${process.geteuid?.()}: check ${what}`;
  }
}

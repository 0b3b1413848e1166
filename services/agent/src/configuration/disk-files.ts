// This host's configuration files, as the database's user sees them.
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { mayAccess, textOf, writtenAt } from '../io/owned-files.ts';
import { type Disk, type Tree, textWithIncludePrefix } from './core/configuration-tree.ts';

const BYTES_MAX = 1_048_576;
const OTHERS_WRITE = 0o022;
const STICKY = 0o1000;

function unreadable(path: string): Error {
  const { username } = userInfo();
  return new Error(
    `${username} cannot read ${path}, which the server needs: give that user read permission`,
  );
}

/** The real file system. Its methods throw if a path is unreadable, or a file is larger than 1 MiB. */
export const DISK: Disk = {
  textOf(path) {
    const found = statSync(path, { throwIfNoEntry: false });
    // A link to /dev/null turns a file off.
    if (found === undefined || !found.isFile()) return undefined;
    if (!mayAccess(path, 'read')) throw unreadable(path);
    if (found.size > BYTES_MAX) throw new Error(`${path} is larger than 1 MiB: copy it manually`);
    return textOf(path, 'latin1');
  },
  namesIn(directory) {
    if (!statSync(directory, { throwIfNoEntry: false })?.isDirectory()) return undefined;
    if (!mayAccess(directory, 'read')) throw unreadable(directory);
    return readdirSync(directory);
  },
};

/**
 * Whether only root can change the file at `path`, and every directory and link that leads to it. The path need not
 * exist, but must have no loop of links. `isLast` is false in the recursive calls for parent directories.
 */
export function onlyRootChanges(path: string, isLast = true): boolean {
  if (path === '/') return true;
  if (!onlyRootChanges(dirname(path), false)) return false;
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined) return isLast && (statSync(dirname(path)).mode & OTHERS_WRITE) === 0;
  if (found.uid !== 0) return false;
  if (found.isSymbolicLink())
    return onlyRootChanges(resolve(realpathSync(dirname(path)), readlinkSync(path)), isLast);
  return (found.mode & OTHERS_WRITE) === 0 || (!isLast && (found.mode & STICKY) !== 0);
}

/**
 * Returns the real path at which to write or remove a file. A write goes to the target of a symbolic link, so that the
 * link stays. A removal deletes the link itself.
 */
export function realPathToChange(path: string, isRemoved: boolean): string {
  if (existsSync(path) && !isRemoved) return realpathSync(path);
  return existsSync(dirname(path)) ? join(realpathSync(dirname(path)), basename(path)) : path;
}

/** Whether this user can make files in a directory, which it may have to create first. */
export function mayCreateFilesIn(directory: string): boolean {
  return existsSync(directory)
    ? mayAccess(directory, 'write')
    : mayCreateFilesIn(dirname(directory));
}

/**
 * Returns the paths of the tree's files that were modified after `time` (wall clock, in milliseconds). If there are
 * none, returns the modified directories instead: files may have been removed from them.
 */
export function changedSince({ files, directories }: Tree, time: number): readonly string[] {
  const newer = (paths: readonly string[]) => paths.filter((path) => writtenAt(path) > time);
  const changed = newer(files.map(({ path }) => path));
  return changed.length > 0 ? changed : newer(directories);
}

/** Runs `work` with a private copy of the files, below a directory that stands for `/`. */
export async function withStaged<Value>(
  tree: Tree,
  work: (directory: string) => Promise<Value>,
): Promise<Value> {
  const stage = await mkdtemp('/tmp/koi-config-');
  try {
    for (const directory of [...tree.directories, ...tree.files.map(({ path }) => dirname(path))])
      mkdirSync(`${stage}${directory}`, { recursive: true, mode: 0o700 });
    for (const file of tree.files) {
      const options = { encoding: 'latin1', mode: 0o600 } as const;
      writeFileSync(`${stage}${file.path}`, textWithIncludePrefix(stage, file), options);
    }
    return await work(stage);
  } finally {
    await rm(stage, { recursive: true });
  }
}

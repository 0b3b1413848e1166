// Examines the application's directory, and replaces it by an empty mount point in which nothing can be created.
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { flushFileSystemsNow } from '@koi/lib/base/files';
import { rawOf } from '@koi/lib/base/raw-path';
import { isWithin, objectionToDirectory } from '@koi/lib/services/file-directories';
import { refused } from '@koi/lib/terminal/command-failure';
import type { DirectoryFacts } from '../hosts/volume-request.ts';
import { findProgram, runOrThrow, tryProgram } from '../own-host/local-programs.ts';
import { sizeOf } from '../own-host/user-files.ts';
import { mountsOf, usersOf } from './directory-users.ts';
import { keptPathOf, requireMovable, requireNoUsers } from './volume-rules.ts';

export function isPresent(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

/** Returns why a directory cannot be replaced by a mount point, as the words after its name, or undefined. */
export function faultOf(directory: string): string | undefined {
  const parent = dirname(directory);
  if (!existsSync(parent) || !statSync(parent).isDirectory())
    return `is missing, and so is the directory ${parent}: correct the path, or create ${parent}`;
  const status = lstatSync(directory, { throwIfNoEntry: false });
  if (status?.isSymbolicLink() || realpathSync(parent) !== parent)
    return 'has a symbolic link in its path: name the real directory instead';
  if (status?.isDirectory() === false) return 'is not a directory: name the one that contains it';
  const mount = mountsOf().find(({ target }) => isWithin(target, directory));
  if (mount !== undefined)
    return `is or contains the mount point ${mount.target}: unmount it, or name another directory`;
  if (findProgram('lsattr') && !tryProgram(['lsattr', '-d', parent]).succeeded)
    return (
      'is on a file system that does not support `chattr +i`, ' +
      'which koi needs to protect the mount point: name another directory'
    );
  return objectionToDirectory(directory);
}

export function hasEntries(directory: string): boolean {
  return isPresent(directory) && readdirSync(directory).length > 0;
}

export function directoryFacts(directory: string): DirectoryFacts {
  const fault = faultOf(directory);
  const hasKept = isPresent(keptPathOf(directory));
  // A mounted volume may be large or frozen, so it is not read.
  if (fault !== undefined)
    return { fault, hasKept, hasEntries: false, files: 0, bytes: 0, users: [] };
  return {
    hasKept,
    hasEntries: hasEntries(directory),
    ...sizeOf(rawOf(directory)),
    users: usersOf(directory),
  };
}

/** Renames the directory to DIRECTORY.before-koi, and never replaces anything of that name. */
export function keepOriginal(directory: string): void {
  const kept = keptPathOf(directory);
  // An earlier mount point is immutable, which prevents a rename.
  if (!hasEntries(directory)) runOrThrow(['chattr', '-i', directory]);
  runOrThrow(['mv', '--no-clobber', '--no-target-directory', directory, kept]);
  if (isPresent(directory))
    throw refused(
      `${directory} still exists after koi tried to rename it to ${kept}`,
      'stop whatever creates these directories',
    );
}

/** Creates the mount point if it is missing, and makes it immutable. Throws if it has files. */
export function protectMountPoint(directory: string): void {
  const requireEmpty = () => {
    if (hasEntries(directory))
      throw refused(
        `something has created files in ${directory}`,
        'stop it, and move these files elsewhere',
      );
  };
  if (!isPresent(directory)) mkdirSync(directory, { mode: 0o700 });
  requireEmpty();
  runOrThrow(['chattr', '-i', directory]);
  chownSync(directory, 0, 0);
  chmodSync(directory, 0o755);
  runOrThrow(['chattr', '+i', directory]);
  flushFileSystemsNow(directory);
  requireEmpty();
}

/** Gives a standby its mount point. Files that the directory has are kept. */
export function prepareMountPoint(directory: string): void {
  const facts = directoryFacts(directory);
  requireMovable(facts, directory);
  requireNoUsers(facts.users, directory);
  if (facts.hasEntries) keepOriginal(directory);
  protectMountPoint(directory);
}

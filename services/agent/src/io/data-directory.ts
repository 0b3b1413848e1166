// Inspects a database's data directory, and replaces its contents with a complete copy. The copy is made inside the
// directory, so that the directory can remain a link or a mount point.
import { existsSync, lstatSync, realpathSync, statfsSync } from 'node:fs';
import { chmod, mkdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { flushFileSystems, syncPath } from '@koi/lib/base/files';
import { unescapeField } from '@koi/lib/base/mount-field';
import type { Task } from './database.ts';
import { namesIn } from './owned-files.ts';
import { runProgram } from './programs.ts';

/** The names of a copy while it is made, while the old files are removed, and while its own are moved up. */
const NEW = 'koi.new';
const COPY = 'koi.copy';
const REST = 'koi.rest';

/** Returns the path of the subdirectory of the data directory in which a new copy is made. */
export function newCopyIn(data: string): string {
  return join(data, NEW);
}

export async function removeTree(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true });
}

/** Lists the entries of a data directory, except for the directories of a new copy and lost+found. */
export function oldNamesIn(data: string): readonly string[] {
  return namesIn(data).filter((name) => ![NEW, COPY, 'lost+found'].includes(name));
}

/** Resolves the symbolic links in a path. Returns the path unchanged if it does not exist. */
export function realPathOf(path: string): string {
  return existsSync(path) ? realpathSync(path) : path;
}

/** Returns the path if it exists, and otherwise its nearest ancestor that does. */
export function nearestExisting(path: string): string {
  return existsSync(path) ? path : nearestExisting(dirname(path));
}

/** Resolves the symbolic links in a path, even if its last components do not exist yet. */
export function futureRealPathOf(path: string): string {
  const existing = nearestExisting(path);
  return join(realpathSync(existing), relative(existing, path));
}

/** Flushes the file systems that contain, or contained, these paths. */
export async function syncFileSystems(paths: readonly string[]): Promise<void> {
  await flushFileSystems(paths.map(nearestExisting));
}

export function freeBytesIn(directory: string): number {
  const { bavail, bsize } = statfsSync(directory);
  return bavail * bsize;
}

/**
 * Returns an error message if /etc/fstab lists a file system for the data directory that is not mounted, and otherwise
 * undefined.
 */
export async function whyUnmounted(data: string): Promise<string | undefined> {
  const home = `${realPathOf(data)}/`;
  const { out } = await runProgram('findmnt', ['-s', '-n', '-o', 'TARGET']);
  for (const place of out.split('\n').filter((line) => line.startsWith('/'))) {
    if (!home.startsWith(`${place.replace(/\/$/, '')}/`)) continue;
    const { succeeded } = await runProgram('mountpoint', ['-q', place]);
    if (!succeeded)
      return `${place} is not mounted, but the data directory belongs on it: mount it`;
  }
  return undefined;
}

/** Throws if /etc/fstab lists a file system for the data directory that is not mounted. */
export async function requireMounted(data: string): Promise<void> {
  const absence = await whyUnmounted(data);
  if (absence !== undefined) throw new Error(absence);
}

/** Returns the paths of the mount points in `table`, the text of /proc/self/mountinfo. */
export function mountPointsIn(table: string): readonly string[] {
  return table.split('\n').map((line) => unescapeField(line.split(' ')[4] ?? ''));
}

/**
 * Creates a directory and its parents with mode 0700. If permission is denied, asks koi-runner to create it as root.
 */
export async function makeDirectory(path: string, task: Task): Promise<void> {
  try {
    await mkdir(path, { recursive: true, mode: 0o700 });
  } catch (error) {
    if (!hasCode(error, 'EACCES') || !(await task.asRoot('make-directory', path))) throw error;
  }
}

/** Whether `placeCopy` was interrupted while it replaced the contents of this data directory with a copy. */
export function isHalfPlaced(data: string): boolean {
  return existsSync(join(data, COPY)) || existsSync(join(data, REST));
}

/**
 * Returns the path of the copy that will replace the data, or undefined if there is none or its files have begun to
 * move.
 */
export function waitingCopyIn(data: string): string | undefined {
  return [NEW, COPY].map((name) => join(data, name)).find((path) => existsSync(path));
}

/**
 * Moves a file or directory of the copy into place. Merges it into an old directory, which still exists if some of its
 * contents are kept. Keeps an old link if the copy has only an empty directory for it.
 */
async function moveEntry(from: string, to: string): Promise<void> {
  const old = lstatSync(to, { throwIfNoEntry: false });
  const keepsLink =
    old?.isSymbolicLink() && lstatSync(from).isDirectory() && namesIn(from).length === 0;
  if (!old?.isDirectory() && !keepsLink) return await rename(from, to);
  for (const name of namesIn(from)) await moveEntry(join(from, name), join(to, name));
  await rmdir(from);
}

/**
 * Replaces the contents of the data directory with the complete copy inside it. It first deletes `lastFile` and the
 * paths in `spare`, by default all old files. Both are relative to `data`. No server starts without `lastFile`, so it
 * is moved last.
 */
export async function placeCopy(
  data: string,
  lastFile: string,
  spare: readonly string[] = oldNamesIn(data),
): Promise<void> {
  await placeCopyAfter(data, lastFile, async () => {
    await rm(join(data, lastFile), { force: true });
    for (const path of spare) await removeTree(join(data, path));
  });
}

/**
 * Calls `removeOld` to remove the old data, and then moves the complete copy up into the data directory. A repeated
 * call continues after a crash at any point. No server starts without `lastFile`: so `removeOld` has to remove it
 * first, and it is moved last.
 */
export async function placeCopyAfter(
  data: string,
  lastFile: string,
  removeOld: (copy: string) => Promise<void>,
): Promise<void> {
  const [copy, rest] = [join(data, COPY), join(data, REST)];
  if (existsSync(newCopyIn(data))) await rename(newCopyIn(data), copy);
  if (existsSync(copy)) {
    // The new name shows that the copy is complete, so it must be on disk before anything is removed.
    await syncPath(data);
    await removeOld(copy);
    await rename(copy, rest);
  }
  for (const name of namesIn(rest)) {
    if (name !== lastFile) await moveEntry(join(rest, name), join(data, name));
  }
  await syncFileSystems([data]);
  if (existsSync(join(rest, lastFile))) await rename(join(rest, lastFile), join(data, lastFile));
  // A mount point may be open to others, which servers refuse.
  await chmod(data, 0o700);
  await rmdir(rest);
  await syncFileSystems([data]);
}

// R5: rsync destroys nothing, but moves what it removes or overwrites into a work directory. This file deletes those
// that are proven to be spare, and sets the others aside. It is the only place where the agent deletes users' files.
import { createHash, randomUUID } from 'node:crypto';
import { constants, mkdirSync, readlinkSync, renameSync, statfsSync, statSync } from 'node:fs';
import { mkdir, open, rename, rm, rmdir, unlink } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import type { WallTime } from '@koi/lib/base/time';
import { namesIn } from '../io/owned-files.ts';
import { outputOf } from '../io/programs.ts';
import { isSuperseded } from './core/mark.ts';
import { parentOf, type RawPath, WORK_DIRECTORY } from './core/paths.ts';
import {
  bytesOf,
  entriesOf,
  filesBelow,
  type OpenDirectory,
  openDirectory,
  rawOf,
  shown,
  statusOf,
} from './open-directory.ts';

/** So many paths of the greatest length fit into one message. */
const PATHS_PER_QUESTION = 200;

/** R6: what copies leave free for a database on the same disk. */
const RESERVE = { share: 0.05, bytesMax: 2 ** 30 };

/** Returns how many bytes koi may still write to the file system of a path. */
export function roomAt(path: string): number {
  const { bsize, blocks, bavail, files, ffree } = statfsSync(path);
  if (ffree < Math.min(RESERVE.share * files, 10_000)) return 0;
  return bavail * bsize - Math.min(RESERVE.share * blocks * bsize, RESERVE.bytesMax);
}

/**
 * Opens the work directory, if there is one. Nobody else can enter it, so the paths below it can be trusted. If
 * `chown -R` or the like has changed that, it gets another name, and then counts as anybody's files.
 */
function openWork(directory: RawPath, top: OpenDirectory): OpenDirectory | undefined {
  const path = `${top.path}/${WORK_DIRECTORY}`;
  if (statusOf(path) === undefined) return undefined;
  const work = openDirectory(`${directory}/${WORK_DIRECTORY}`);
  const status = work && statSync(work.path);
  if (status && status.uid === process.geteuid?.() && (status.mode & 0o077) === 0) return work;
  work?.[Symbol.dispose]();
  renameSync(path, `${path}.${randomUUID()}`);
  return undefined;
}

/**
 * Prepares one run of rsync, and returns its options. The name of the backup keeps `shared`, the time for
 * `isSuperseded`, through a power cut.
 */
export function prepareWork(
  directory: RawPath,
  top: OpenDirectory,
  shared: WallTime,
): readonly string[] {
  mkdirSync(`${top.path}/${WORK_DIRECTORY}`, { recursive: true, mode: 0o700 });
  using work = openWork(directory, top);
  if (work === undefined)
    throw new Error(`somebody has changed ${WORK_DIRECTORY} in ${shown(directory)}`);
  mkdirSync(`${work.path}/new`, { recursive: true });
  const backup = `${WORK_DIRECTORY}/old.${Math.floor(shared)}.${randomUUID()}`;
  return [`--temp-dir=${WORK_DIRECTORY}/new`, '--backup', `--backup-dir=${backup}`];
}

export interface Sorting {
  readonly directory: RawPath;
  /** Where files are set aside. */
  readonly aside: string;
  /** Returns for each path whether the master has seen it change. */
  confirm(paths: readonly RawPath[]): Promise<readonly boolean[]>;
  log(text: string): void;
  readonly signal: AbortSignal;
}

/** Empties and removes the work directory. rsync must have ended. */
export async function sortDisplaced(sorting: Sorting): Promise<void> {
  using top = openDirectory(sorting.directory);
  using work = top && openWork(sorting.directory, top);
  if (top === undefined || work === undefined) return;
  await rm(`${work.path}/new`, { recursive: true, force: true });
  for (const name of namesIn(work.path)) {
    const shared = /^old\.(\d+)\.[\w-]+$/.exec(name)?.[1];
    if (shared === undefined) continue;
    const backup = `${work.path}/${name}`;
    const bytes = await deleteSpare(backup, Number(shared), sorting);
    if (!(await removeIfEmpty(backup))) await setAside(backup, bytes, sorting);
  }
  if (namesIn(work.path).length === 0) await rmdir(`${top.path}/${WORK_DIRECTORY}`);
}

/** Returns the size of the files that are left. */
async function deleteSpare(backup: string, shared: WallTime, sorting: Sorting): Promise<number> {
  const placeOf = (file: RawPath) => `${sorting.directory}${file.slice(backup.length)}`;
  let bytes = 0;
  async function judge(files: readonly RawPath[]): Promise<void> {
    const changed = await sorting.confirm(files.map(placeOf));
    for (const [index, file] of files.entries()) {
      sorting.signal.throwIfAborted();
      const status = statusOf(file);
      if (status === undefined) continue;
      const facts = { writtenAt: status.mtimeMs, isChangedOnMaster: changed[index] === true };
      const hasContent = status.isFile() || status.isSymbolicLink();
      if (
        !hasContent ||
        isSuperseded(facts, shared) ||
        (await areEqual(file, placeOf(file), sorting.signal))
      )
        await unlink(bytesOf(file));
      else bytes += status.size;
    }
  }
  const files: RawPath[] = [];
  for await (const file of filesBelow(backup))
    if (files.push(file) === PATHS_PER_QUESTION) await judge(files.splice(0));
  if (files.length > 0) await judge(files);
  return bytes;
}

/** Whether the file that has taken the place has the same content, as when only their dates differ. */
async function areEqual(displaced: RawPath, place: RawPath, signal: AbortSignal): Promise<boolean> {
  using parent = openDirectory(parentOf(place));
  if (parent === undefined) return false;
  const present = `${parent.path}/${basename(place)}`;
  const [one, other] = [statusOf(displaced), statusOf(present)];
  if (one === undefined || one.size !== other?.size) return false;
  if (one.isSymbolicLink() && other.isSymbolicLink())
    return readlinkSync(bytesOf(displaced), 'latin1') === readlinkSync(bytesOf(present), 'latin1');
  if (!one.isFile() || !other.isFile()) return false;
  return (await digestOf(displaced, signal)) === (await digestOf(present, signal));
}

async function digestOf(path: RawPath, signal: AbortSignal): Promise<string> {
  await using file = await open(bytesOf(path), constants.O_NOFOLLOW | constants.O_NONBLOCK);
  const hash = createHash('sha256');
  for await (const chunk of file.createReadStream({ signal })) hash.update(chunk);
  return hash.digest('hex');
}

/** Removes the directories without any file below them. Returns whether that includes this one. */
async function removeIfEmpty(directory: RawPath): Promise<boolean> {
  let isEmpty = true;
  for (const entry of entriesOf(directory))
    if (!entry.isDirectory() || !(await removeIfEmpty(`${directory}/${entry.name}`)))
      isEmpty = false;
  if (isEmpty) await rmdir(bytesOf(directory));
  return isEmpty;
}

/** Moves files to ASIDE/TIME/PATH, where PATH is their absolute path. They appear there at once, and whole. */
async function setAside(backup: string, bytes: number, sorting: Sorting): Promise<void> {
  const { directory, aside, signal } = sorting;
  const target = `${aside}/${new Date().toISOString().replaceAll(':', '')}${bytesOf(directory)}`;
  const move = async (from: string) => {
    await mkdir(dirname(target), { recursive: true, mode: 0o700 });
    await rename(from, target);
  };
  try {
    await move(backup);
  } catch (error) {
    if (!hasCode(error, 'EXDEV')) throw error;
    await removeIfEmpty(rawOf(target.slice(0, target.indexOf('/', aside.length + 1))));
    // Until it is renamed, this has only copies.
    const draft = `${aside}.new`;
    await rm(draft, { recursive: true, force: true });
    if (roomAt(aside) < bytes)
      throw new Error(
        `${aside} has no room for the files in ${shown(`${directory}/${WORK_DIRECTORY}`)}: free some, or move them`,
      );
    await outputOf('nice', ['cp', '--archive', '--no-target-directory', backup, draft], { signal });
    await syncFileSystem(draft, signal);
    await move(draft);
    await syncFileSystem(aside, signal);
    await rm(backup, { recursive: true });
  }
  sorting.log(`files that the master lacks are set aside in ${target}`);
}

export async function syncFileSystem(path: string, signal: AbortSignal): Promise<void> {
  await outputOf('sync', ['--file-system', path], { signal });
}

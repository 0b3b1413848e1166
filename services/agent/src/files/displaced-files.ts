// R5: rsync destroys nothing, but moves what it removes or overwrites into a work directory. This file decides which of
// those files are deleted, and moves the others away.
import { createHash, randomUUID } from 'node:crypto';
import {
  constants,
  lstatSync,
  mkdirSync,
  readlinkSync,
  renameSync,
  type Stats,
  statSync,
} from 'node:fs';
import { mkdir, open, rename, rm, rmdir, unlink } from 'node:fs/promises';
import { basename } from 'node:path';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { Duration, WallTime } from '@koi/lib/base/time';
import { WORK_DIRECTORY } from '@koi/lib/services/file-directories';
import { namesIn } from '../io/owned-files.ts';
import { fateOf } from './core/mark.ts';
import { parentOf, type RawPath } from './core/paths.ts';
import {
  filesBelow,
  type OpenDirectory,
  openDirectory,
  shown,
  statusOf,
} from './open-directory.ts';
import { clearShelf, removeIfEmpty, shelve } from './shelves.ts';

/**
 * The directory for rsync's temporary files. By the path of the open directory, a copy would take twice as long. No
 * link leads them astray: rsync does not create this directory, and no other place of root has one of this name.
 */
const UNFINISHED = 'koi-unfinished';

const KEEPS_SUPERSEDED_FOR: Duration = 7 * 86_400_000;

/** So many paths of the greatest length fit into one message. */
const PATHS_PER_QUESTION = 200;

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

/** Creates and opens the work directory. */
export function prepareWork(directory: RawPath, top: OpenDirectory): OpenDirectory {
  mkdirSync(`${top.path}/${WORK_DIRECTORY}`, { recursive: true, mode: 0o700 });
  const work = openWork(directory, top);
  if (work !== undefined) return work;
  throw new Error(`somebody has changed ${WORK_DIRECTORY} in ${shown(directory)}`);
}

/**
 * Returns the options for one run of rsync. The backup is in the open directory, which the application's user can
 * rename. Its name keeps `shared`, the time for `fateOf`, through a power cut.
 */
export function optionsForWork({ path }: OpenDirectory, shared: WallTime): readonly string[] {
  mkdirSync(`${path}/${UNFINISHED}`, { recursive: true });
  const backup = `${path}/old.${Math.floor(shared)}.${randomUUID()}`;
  return [`--temp-dir=${WORK_DIRECTORY}/${UNFINISHED}`, '--backup', `--backup-dir=${backup}`];
}

export interface Sorting {
  readonly directory: RawPath;
  /** It has the shelves `aside` and `superseded`. */
  readonly stateDirectory: string;
  /** When the pass began that has displaced the files. Absent: it is unknown. */
  readonly begunAt?: WallTime;
  /** Returns for each path whether only the master has seen it change. */
  confirm(paths: readonly RawPath[]): Promise<readonly boolean[]>;
  log(text: string): void;
  readonly signal: AbortSignal;
}

/** Empties and removes the work directory. rsync must have ended. */
export async function sortDisplaced(sorting: Sorting): Promise<void> {
  const { directory, stateDirectory, signal } = sorting;
  await clearShelf(`${stateDirectory}/superseded`, KEEPS_SUPERSEDED_FOR);
  using top = openDirectory(directory);
  using work = top && openWork(directory, top);
  if (top === undefined || work === undefined) return;
  await rm(`${work.path}/${UNFINISHED}`, { recursive: true, force: true });
  for (const name of namesIn(work.path)) {
    const shared = /^old\.(\d+)\.[\w-]+$/.exec(name)?.[1];
    if (shared !== undefined) await sortBackup(`${work.path}/${name}`, Number(shared), sorting);
  }
  for (const name of namesIn(work.path).filter((one) => one.endsWith('.superseded'))) {
    const files = `${work.path}/${name}`;
    if (!(await shelve(files, directory, `${stateDirectory}/superseded`, signal)))
      await rm(files, { recursive: true });
  }
  if (namesIn(work.path).length === 0) await rmdir(`${top.path}/${WORK_DIRECTORY}`);
}

async function sortBackup(backup: string, shared: WallTime, sorting: Sorting): Promise<void> {
  const { directory, stateDirectory, signal } = sorting;
  async function sort(names: readonly RawPath[]): Promise<void> {
    const changed = await sorting.confirm(names.map((name) => `${directory}${name}`));
    for (const [index, name] of names.entries()) {
      signal.throwIfAborted();
      const [file, superseded] = [`${backup}${name}`, `${backup}.superseded${name}`];
      const fate = await judge(file, `${directory}${name}`, changed[index] === true);
      if (fate === 'spare') await unlink(bytesOf(file));
      if (fate !== 'superseded') continue;
      await mkdir(bytesOf(parentOf(superseded)), { recursive: true });
      await rename(bytesOf(file), bytesOf(superseded));
    }
  }
  async function judge(file: RawPath, place: RawPath, isConfirmed: boolean) {
    const status = lstatSync(bytesOf(file));
    // A socket or a pipe has no content.
    if (!status.isFile() && !status.isSymbolicLink()) return 'spare';
    const writtenAt = Math.max(status.mtimeMs, status.birthtimeMs);
    const next = statusOf(place)?.mtimeMs;
    const order = status.mtimeMs > (next ?? 0) ? 'earlier' : 'later';
    const successor = next === undefined ? 'none' : order;
    const isChangedOnMaster = isConfirmed && !isWrittenHere(status, sorting);
    const fate = fateOf({ writtenAt, successor, isChangedOnMaster }, shared);
    return fate === 'spare' || (await areEqual(file, place, signal)) ? 'spare' : fate;
  }
  const names: RawPath[] = [];
  for await (const file of filesBelow(backup))
    if (names.push(file.slice(backup.length)) === PATHS_PER_QUESTION) await sort(names.splice(0));
  if (names.length > 0) await sort(names);
  if (await removeIfEmpty(backup)) return;
  const place = await shelve(backup, directory, `${stateDirectory}/aside`, signal);
  const work = shown(`${directory}/${WORK_DIRECTORY}`);
  if (place === undefined)
    throw new Error(
      `${stateDirectory} has no room for the files in ${work}: free some, or move them`,
    );
  sorting.log(`files that the master lacks are set aside in ${place}`);
}

/**
 * Whether a program of this host has written a file during the pass, when its events look like rsync's. A copy has the
 * master's date, which is from before its creation here.
 */
function isWrittenHere({ mtimeMs, birthtimeMs }: Stats, { begunAt }: Sorting): boolean {
  if (begunAt === undefined) return false;
  return mtimeMs >= Math.max(begunAt, birthtimeMs) && Math.floor(mtimeMs) <= Date.now();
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

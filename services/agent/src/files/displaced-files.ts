// R5: empties the work directory. It deletes the displaced files that are spare, and moves the others to a shelf.
import { chmodSync, chownSync, lstatSync, mkdirSync, readlinkSync, type Stats } from 'node:fs';
import { rename, rm, unlink } from 'node:fs/promises';
import { basename } from 'node:path';
import { digestOfFile } from '@koi/lib/base/files';
import { bytesOf } from '@koi/lib/base/raw-path';
import { NEVER, type WallTime } from '@koi/lib/base/time';
import { LAST_WRITES, WORK_DIRECTORY } from '@koi/lib/services/file-directories';
import { namesIn } from '../io/owned-files.ts';
import type { BeforePass } from './before-pass.ts';
import { type Displaced, type Fate, fateOf, isLock, type Shared } from './core/fate.ts';
import { hasAncestor, parentOf, type RawPath } from './core/paths.ts';
import { filesBelow, openDirectory, shown, statusOf } from './open-directory.ts';
import { clearKept, mergeInto, removeIfEmpty, shelve } from './shelves.ts';
import { addDatabases } from './sqlite-logs.ts';
import { openWork, sharedIn } from './work-directory.ts';

/** This many paths fit into one message, even if all have the maximum length. */
const PATHS_PER_QUESTION = 200;

export interface Sorting {
  readonly directory: RawPath;
  /** The directory that contains the shelves `aside` and `kept`. */
  readonly stateDirectory: string;
  /** This field and the next three are absent if the pass was interrupted. */
  readonly shared?: Shared;
  readonly beforePass?: BeforePass | undefined;
  /** When the pass began, and since when koi has seen each change here. */
  readonly begunAt?: WallTime;
  readonly seesAllSince?: WallTime;
  /** Whether koi has seen a program of this host change a path. */
  isForeign?(path: RawPath): boolean;
  /** Returns for each path whether the master has seen it change. */
  confirm(paths: readonly RawPath[]): Promise<readonly boolean[]>;
  log(text: string): void;
  readonly signal: AbortSignal;
}

interface SortingUnderWay extends Sorting {
  /** The files that have been replaced with equal ones. */
  readonly unchanged: Set<RawPath>;
}

/** Takes the finished backups out of the work directory. */
export async function sortDisplaced(given: Sorting): Promise<void> {
  const sorting = { ...given, unchanged: new Set<RawPath>() };
  const { directory } = sorting;
  using top = openDirectory(directory);
  using work = top && openWork(directory, top);
  if (work === undefined) return;
  for (const name of namesIn(work.path)) {
    const named = sharedIn(name);
    const isOfPass = named?.until === Math.floor(sorting.shared?.until ?? -1);
    if (named)
      await sortBackup(`${work.path}/${name}`, (isOfPass && sorting.shared) || named, sorting);
  }
  // A work directory of koi 0.2.0 may have the suffix `superseded`.
  for (const fate of ['last', 'aside', 'kept', 'superseded']) {
    const names = namesIn(work.path).filter(
      (name) => name.startsWith('old.') && name.endsWith(`.${fate}`),
    );
    const [first = '', ...others] = names.map((name) => `${work.path}/${name}`);
    // The files of a database or a repository belong together, whichever run of rsync has displaced them.
    for (const tree of others) await mergeInto(first, tree);
    for (const tree of [first, ...others].filter(statusOf)) await moveToShelf(tree, fate, sorting);
  }
}

/**
 * Decides the fate of each file in a backup, and splits the backup into one tree for each fate. The most likely of the
 * fates that raise a warning keeps rsync's own directories, since those have the ACLs of the originals.
 */
async function sortBackup(backup: string, shared: Shared, sorting: SortingUnderWay): Promise<void> {
  const { directory, signal } = sorting;
  const usual: Fate = shared.source === 'this-host' ? 'last' : 'aside';
  async function sort(names: readonly RawPath[]): Promise<void> {
    const changed = await sorting.confirm(names.map((name) => `${directory}${name}`));
    for (const [index, name] of names.entries()) {
      signal.throwIfAborted();
      const [file, place] = [`${backup}${name}`, `${directory}${name}`];
      const status = lstatSync(bytesOf(file));
      const fate = fateOf(
        {
          isLater: isLater(place, status, shared, sorting),
          writer: writerOf(place, status, shared, sorting),
          isReplaced: statusOf(place) !== undefined,
          isChangedOnMaster: changed[index] === true,
        },
        shared,
      );
      // A socket or a pipe has no content.
      const hasContent = status.isFile() || status.isSymbolicLink();
      const isSpare = fate === 'spare' || !hasContent;
      const isEqual = !isSpare && (await areEqual(file, place, signal));
      if (isEqual) sorting.unchanged.add(place);
      if (isSpare || isEqual) await unlink(bytesOf(file));
      else if (isLock(place, status.size)) await moveTo('kept', name);
      else if (fate !== usual) await moveTo(fate, name);
    }
  }
  async function moveTo(fate: Fate, name: RawPath): Promise<void> {
    createParents(`${backup}.${fate}`, parentOf(name));
    await rename(bytesOf(`${backup}${name}`), bytesOf(`${backup}.${fate}${name}`));
  }
  function createParents(tree: string, name: RawPath): void {
    if (statusOf(`${tree}${name}`) !== undefined) return;
    if (name !== '') createParents(tree, parentOf(name));
    makeDirectoryLike(`${tree}${name}`, lstatSync(bytesOf(`${backup}${name}`)));
  }
  const names: RawPath[] = [];
  for await (const file of filesBelow(backup)) {
    names.push(file.slice(backup.length));
    if (names.length === PATHS_PER_QUESTION) await sort(names.splice(0));
  }
  if (names.length > 0) await sort(names);
  if (!(await removeIfEmpty(backup))) await rename(backup, `${backup}.${usual}`);
}

/** Whether a displaced file changed after the last time that this host and the master had the same files. */
function isLater(
  path: RawPath,
  { mtimeMs, birthtimeMs }: Stats,
  { until }: Shared,
  { beforePass }: Sorting,
): Displaced['isLater'] {
  const changedAt = beforePass?.files.get(path)?.changedAt;
  if (until === 0 || (changedAt ?? Math.max(mtimeMs, birthtimeMs)) > until) return 'yes';
  if (hasAncestor(path, (one) => (beforePass?.directories.get(one)?.ctimeMs ?? 0) > until))
    return 'with-directory';
  return changedAt === undefined || beforePass?.isAllGone ? 'maybe' : 'no';
}

/** Works out who last wrote a displaced file, from its timestamps and the changes that koi has seen. */
function writerOf(
  path: RawPath,
  { mtimeMs, birthtimeMs }: Stats,
  { source }: Shared,
  sorting: Sorting,
): Displaced['writer'] {
  const { beforePass, isForeign, begunAt = NEVER, seesAllSince = NEVER } = sorting;
  const seen = beforePass?.files.get(path);
  // During the pass, the events of a program look like rsync's.
  if (isForeign?.(path) || Math.floor(seen?.changedAt ?? 0) > begunAt) return 'foreign';
  const isJustWritten =
    mtimeMs !== seen?.mtimeMs && mtimeMs >= begunAt && Math.floor(mtimeMs) <= Date.now();
  // A copy keeps the master's modification time, which is earlier than its creation on this host.
  if (mtimeMs >= birthtimeMs) return isJustWritten ? 'foreign' : 'unknown';
  if (birthtimeMs >= seesAllSince) return 'koi';
  return source === 'same-master' ? 'copy' : 'earlier-copy';
}

/** Creates a directory with the given owner, group and mode. */
function makeDirectoryLike(path: RawPath, { uid, gid, mode }: Stats): void {
  mkdirSync(bytesOf(path));
  chownSync(bytesOf(path), uid, gid);
  chmodSync(bytesOf(path), mode);
}

/** Adds to a tree the empty directories that were next to its files. A maildir or a repository needs them. */
function addEmptyDirectories(tree: string, { directory, beforePass, shared }: Sorting): void {
  const lacksDirectory = (name: RawPath) => statusOf(`${tree}${name}`)?.isDirectory() !== true;
  const outermostFirst = [...(beforePass?.directories ?? [])].sort(
    ([one], [other]) => one.length - other.length,
  );
  for (const [path, status] of outermostFirst) {
    const name = path.slice(directory.length);
    const belongs =
      beforePass?.directories.has(parentOf(path)) || status.ctimeMs > (shared?.until ?? 0);
    if (belongs && !hasAncestor(name, lacksDirectory) && !statusOf(`${tree}${name}`))
      makeDirectoryLike(`${tree}${name}`, status);
  }
}

/** Whether any file in the tree has content. Empty files alone are not worth a warning. */
async function hasNonEmptyFile(tree: string): Promise<boolean> {
  for await (const file of filesBelow(tree)) if (statusOf(file)?.size) return true;
  return false;
}

async function moveToShelf(tree: string, fate: string, sorting: SortingUnderWay): Promise<void> {
  const { directory, stateDirectory, signal } = sorting;
  if ((fate !== 'aside' && fate !== 'last') || !(await hasNonEmptyFile(tree))) {
    if (!(await shelve(tree, directory, `${stateDirectory}/kept`, signal)))
      await rm(tree, { recursive: true });
    return;
  }
  addEmptyDirectories(tree, sorting);
  await addDatabases(tree, sorting);
  const setAside = () =>
    shelve(tree, directory, `${stateDirectory}/aside`, signal, fate === 'last' ? LAST_WRITES : '');
  const place = (await setAside()) ?? (await clearKept(stateDirectory, () => true).then(setAside));
  const work = shown(`${directory}/${WORK_DIRECTORY}`);
  if (place === undefined)
    throw new Error(
      `${stateDirectory} has no room for the files in ${work}: free up some space, or move them elsewhere`,
    );
  sorting.log(`files that the master does not have were set aside in ${place}`);
}

/** Whether a displaced file has the same content as the file that has replaced it, as when only their dates differ. */
async function areEqual(displaced: RawPath, place: RawPath, signal: AbortSignal): Promise<boolean> {
  using parent = openDirectory(parentOf(place));
  if (parent === undefined) return false;
  const present = `${parent.path}/${basename(place)}`;
  const [one, other] = [statusOf(displaced), statusOf(present)];
  if (one === undefined || one.size !== other?.size) return false;
  if (one.isSymbolicLink() && other.isSymbolicLink())
    return readlinkSync(bytesOf(displaced), 'latin1') === readlinkSync(bytesOf(present), 'latin1');
  if (!one.isFile() || !other.isFile()) return false;
  const digestOf = (path: RawPath) => digestOfFile(bytesOf(path), signal);
  return (await digestOf(displaced)) === (await digestOf(present));
}

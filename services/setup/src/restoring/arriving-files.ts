// The master's part of `restore-files`. It works in the agent's work directory, which is on the right file system, and
// which only root can enter. There, restore.ID has only copies, and kept.ID has versions that may exist nowhere else.
import { existsSync, mkdirSync, renameSync, rmdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { formatBytes } from '@koi/lib/base/byte-size';
import { syncDirectoryNow, unless } from '@koi/lib/base/files';
import { rawOf } from '@koi/lib/base/raw-path';
import { WORK_DIRECTORY } from '@koi/lib/services/file-directories';
import { refused } from '@koi/lib/terminal/command-failure';
import { runOrThrow } from '../own-host/local-programs.ts';
import { hasRoom, namesIn, openBelow, sizeOf } from '../own-host/user-files.ts';
import { syncTree } from './file-contents.ts';
import type { Parcel } from './restore-request.ts';
import { EXPIRY, keptIn, newKeptEntry } from './shelves.ts';

/** The places that belong to one transfer of a parcel. Their paths lead through open directories. */
export interface Arrival {
  /** The live directory. */
  readonly top: string;
  /** The directory with the copies. */
  readonly stage: string;
  /** The directory for the live versions that are replaced. */
  readonly kept: string;
}

function openTop(directory: string) {
  const top = openBelow('', rawOf(directory));
  if (top !== undefined) return top;
  throw refused(
    `${directory} is missing, or its path contains a symbolic link`,
    'run `koi-admin why` for details',
  );
}

function openWork(top: string, directory: string) {
  unless(['EEXIST'], () => mkdirSync(`${top}/${WORK_DIRECTORY}`, 0o700));
  const work = openBelow(top, WORK_DIRECTORY);
  const status = work && statSync(work.path);
  if (work && status && status.uid === process.geteuid?.() && (status.mode & 0o077) === 0)
    return work;
  work?.[Symbol.dispose]();
  throw refused(
    `${directory}/${WORK_DIRECTORY} must be a directory that is owned by root and has mode 700`,
    'move it out of the way',
  );
}

function remove(path: string): void {
  runOrThrow(['rm', '-rf', '--one-file-system', path]);
}

/** Opens the places of a parcel's transfer for the duration of `work`. */
export function withArrival<Result>(
  { directory }: Parcel,
  id: string,
  work: (arrival: Arrival) => Result,
): Result {
  using top = openTop(directory);
  using own = openWork(top.path, directory);
  return work({
    top: top.path,
    stage: `${own.path}/restore.${id}`,
    kept: `${own.path}/kept.${id}`,
  });
}

/** Lets `unpack` fill a new directory with the parcel, and returns its notes. */
export function receiveParcel(
  { top, stage }: Arrival,
  parcel: Parcel,
  unpack: () => readonly string[],
): readonly string[] {
  if (!hasRoom(top, parcel))
    throw refused(
      `another ${formatBytes(BigInt(parcel.bytes))} would nearly fill the disk that holds ${parcel.directory}`,
      'free up disk space on the master',
    );
  mkdirSync(stage);
  try {
    return unpack();
  } catch (error) {
    remove(stage);
    throw error;
  }
}

/** Takes this command's files out of the work directory, also those of an interrupted one. Returns notes. */
export function clearWork(state: string, directory: string): readonly string[] {
  const ownIn = (path: string) =>
    namesIn(path).filter((name) => /^(restore|kept)\.[\w.-]+$/.test(name));
  if (ownIn(rawOf(`${directory}/${WORK_DIRECTORY}`)).length === 0) return [];
  using top = openTop(directory);
  using work = openWork(top.path, directory);
  const notes = ownIn(work.path).flatMap((name) => {
    const path = `${work.path}/${name}`;
    if (name.startsWith('restore.')) {
      remove(path);
      return [];
    }
    // Directories in the format of 0.2.0 have the source host in their names. They must never be deleted.
    const isLasting = name.includes('-from-');
    const kept = isLasting ? `${keptIn(state)}/${name.slice('kept.'.length)}` : newKeptEntry(state);
    if (!move(path, kept))
      return `${state} has no room for the replaced versions, so they stay in ${directory}/${WORK_DIRECTORY}/${name}`;
    return isLasting
      ? `the versions that an interrupted command saved are now in ${kept}`
      : `the replaced versions are in ${kept} on the master, and ${EXPIRY}`;
  });
  unless(['ENOTEMPTY', 'ENOENT'], () => rmdirSync(`${top.path}/${WORK_DIRECTORY}`));
  return notes;
}

/** Returns false if the new place is on another disk, which has no room. */
function move(path: string, kept: string): boolean {
  unless(['EXDEV'], () => renameSync(path, kept));
  if (existsSync(path)) {
    if (!hasRoom(dirname(kept), sizeOf(path))) return false;
    runOrThrow(['cp', '--archive', '--remove-destination', '--no-target-directory', path, kept]);
    syncTree(rawOf(kept));
  }
  syncDirectoryNow(dirname(kept));
  remove(path);
  return true;
}

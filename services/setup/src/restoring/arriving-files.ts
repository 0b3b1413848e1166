// The master's part of `restore-files`. It works in the agent's work directory, which is on the right file system, and
// which only root can enter. There, restore.ID has only copies, and kept.ID has versions that may exist nowhere else.
import { existsSync, mkdirSync, renameSync, rmdirSync, statSync } from 'node:fs';
import { rawOf } from '@koi/lib/base/raw-path';
import { WORK_DIRECTORY } from '@koi/lib/services/file-directories';
import { formatBytes } from '@koi/lib/terminal/byte-size';
import { refused } from '@koi/lib/terminal/command-failure';
import { runOrThrow } from '../own-host/local-programs.ts';
import { hasRoom, namesIn, openBelow, sizeOf, unless } from '../own-host/user-files.ts';
import { FileList } from './file-list.ts';
import { type Fate, mergeInto } from './file-merge.ts';
import type { Parcel } from './restore-request.ts';

const HEADINGS: Readonly<Record<Fate, string>> = {
  added: 'added',
  replaced: 'replaced an older version',
  equal: 'there already',
  'not-restored': "not restored, since the master's is not older, or is of another kind",
};

function openTop(directory: string) {
  const top = openBelow('', rawOf(directory));
  if (top !== undefined) return top;
  throw refused(
    `${directory} is missing, or a symbolic link leads to it`,
    '`koi-admin why` shows more',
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
    `${directory}/${WORK_DIRECTORY} must be a directory of root with the mode 700`,
    'move it away',
  );
}

function remove(path: string): void {
  runOrThrow(['rm', '-rf', '--one-file-system', path]);
}

/** Lets `unpack` fill a new directory with the parcel, and returns its notes. */
export function receiveParcel(
  parcel: Parcel,
  id: string,
  unpack: (stage: string) => readonly string[],
) {
  const { directory, bytes } = parcel;
  using top = openTop(directory);
  if (!hasRoom(top.path, parcel))
    throw refused(
      `${formatBytes(BigInt(bytes))} more would nearly fill the disk of ${directory}`,
      'make room on the master',
    );
  using work = openWork(top.path, directory);
  const stage = `${work.path}/restore.${id}`;
  mkdirSync(stage);
  try {
    return unpack(stage);
  } catch (error) {
    remove(stage);
    throw error;
  }
}

/** Puts a received parcel in place, and returns notes. Afterwards each of its files is on this host's disk. */
export function placeParcel(state: string, { directory, times, files }: Parcel, id: string) {
  using top = openTop(directory);
  using work = openWork(top.path, directory);
  const raw = rawOf(directory);
  const sourceOf = (time: string) => `${work.path}/restore.${id}/${time}${raw}`;
  if (sizeOf(...times.map(sourceOf)).files !== files)
    throw refused(
      'other files have arrived than were listed: somebody has changed them, or restores them too',
    );
  // R4: a file gets its name only when its content is on the disk.
  runOrThrow(['sync', '-f', work.path]);
  const lists = new Map(Object.values(HEADINGS).map((heading) => [heading, new FileList()]));
  for (const time of times)
    mergeInto(top.path, {
      source: sourceOf(time),
      keptAt: (fate) => `${work.path}/kept.${id}/${fate}/${time}${raw}`,
      onFile: (fate, below) => lists.get(HEADINGS[fate])?.add(raw + below),
    });
  runOrThrow(['sync', '-f', work.path]);
  return [
    ...[...lists].flatMap(([heading, list]) => list.lines(heading)),
    ...clearWork(state, directory),
  ];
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
    const kept =
      moveToKept(path, state, name.slice('kept.'.length)) ??
      `${directory}/${WORK_DIRECTORY}/${name}`;
    return `the other versions are kept in ${kept}: remove that when nobody needs them`;
  });
  unless(['ENOTEMPTY', 'ENOENT'], () => rmdirSync(`${top.path}/${WORK_DIRECTORY}`));
  return notes;
}

/** Returns the new place, or undefined if its disk has no room. */
function moveToKept(path: string, state: string, id: string): string | undefined {
  const kept = `${state}/kept/${id}`;
  mkdirSync(`${state}/kept`, { recursive: true, mode: 0o700 });
  unless(['EXDEV'], () => renameSync(path, kept));
  if (existsSync(path)) {
    if (!hasRoom(state, sizeOf(path))) return undefined;
    runOrThrow(['cp', '--archive', '--remove-destination', '--no-target-directory', path, kept]);
  }
  runOrThrow(['sync', '-f', kept]);
  remove(path);
  return kept;
}

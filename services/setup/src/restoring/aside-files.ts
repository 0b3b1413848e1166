// Lists and removes the files that this host has set aside. The agent may add a new time at any moment, but the files
// of one directory appear there together, and never change.
import { mkdirSync, mkdtempSync, renameSync, rmdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { bytesOf, rawOf } from '@koi/lib/base/raw-path';
import { runOrThrow } from '../own-host/local-programs.ts';
import { filesAt, namesIn, openBelow, sizeOf, unless } from '../own-host/user-files.ts';
import { FileList } from './file-list.ts';
import type { Parcel, RestoreAnswer } from './restore-request.ts';

/** A parcel has to fit into a command line. */
const TIMES_MAX = 500;

function hasDirectory(aside: string, time: string, directory: string): boolean {
  using open = /^[\w.-]+$/.test(time) ? openBelow(aside, time + rawOf(directory)) : undefined;
  return open !== undefined;
}

export function listAside(state: string, directories: readonly string[]): RestoreAnswer {
  const aside = `${state}/aside`;
  const parcels: Parcel[] = [];
  for (const directory of directories) {
    const all = namesIn(aside)
      .filter((time) => hasDirectory(aside, time, directory))
      .toSorted()
      .toReversed();
    while (all.length > 0) {
      const times = all.splice(0, TIMES_MAX);
      parcels.push({
        directory,
        times,
        ...sizeOf(...times.map((time) => `${aside}/${time}${rawOf(directory)}`)),
      });
    }
  }
  const list = new FileList();
  for (const { below } of filesAt(aside)) list.add(below.slice(1));
  return { parcels, notes: list.lines(`in ${aside}`) };
}

/** The master must have all files of the parcel on its disk. */
export function discardParcel(state: string, { directory, times }: Parcel): void {
  const aside = `${state}/aside`;
  const paths = times
    .filter((time) => hasDirectory(aside, time, directory))
    .map((time) => `${aside}/${time}${directory}`);
  runOrThrow(['rm', '-rf', '--one-file-system', ...paths]);
  for (const path of paths)
    for (let above = dirname(path); above !== aside; above = dirname(above))
      unless(['ENOTEMPTY', 'ENOENT'], () => rmdirSync(above));
  runOrThrow(['sync', '-f', state]);
}

/** Moves the files that belong to none of the directories out of `aside`. Returns notes on where they are. */
export function keepStrays(state: string, directories: readonly string[]): readonly string[] {
  const aside = `${state}/aside`;
  const strays = namesIn(aside).filter(
    (time) =>
      !filesAt(`${aside}/${time}`).next().done &&
      !directories.some((one) => hasDirectory(aside, time, one)),
  );
  if (strays.length === 0) return [];
  mkdirSync(`${state}/kept`, { recursive: true, mode: 0o700 });
  const kept = mkdtempSync(`${state}/kept/other-directories-`);
  for (const time of strays) renameSync(bytesOf(`${aside}/${time}`), bytesOf(`${kept}/${time}`));
  return [`the files of directories that the service no longer has are kept in ${kept}`];
}

// Takes files out of this host's `aside`. Nothing is synced: files that return after a power cut are only found again.
import { renameSync, rmdirSync, unlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { unless } from '@koi/lib/base/files';
import { bytesOf, rawOf } from '@koi/lib/base/raw-path';
import { isWithin } from '@koi/lib/services/file-directories';
import { statusOf } from '../own-host/user-files.ts';
import type { Parcel } from './restore-request.ts';
import { newKeptEntry } from './shelves.ts';

function removeIfEmpty(directory: string): void {
  unless(['ENOTEMPTY', 'ENOENT'], () => rmdirSync(bytesOf(directory)));
}

function removeEmptyParents(state: string, { directory, times }: Parcel): void {
  for (const time of times)
    for (let above = dirname(time + rawOf(directory)); above !== '.'; above = dirname(above))
      removeIfEmpty(`${state}/aside/${above}`);
}

/** Removes what the master's receipt names. Each path ends with a zero byte, so one that was cut off is ignored. */
export function dropReceived(state: string, parcel: Parcel, receipt: string): void {
  const tops = parcel.times.map((time) => time + rawOf(parcel.directory));
  for (const name of receipt.split('\0').slice(0, -1)) {
    if (!tops.some((top) => isWithin(name, top)) || name.split('/').includes('..')) continue;
    const path = `${state}/aside/${name}`;
    if (statusOf(path)?.isDirectory()) removeIfEmpty(path);
    else unless(['ENOENT'], () => unlinkSync(bytesOf(path)));
  }
  removeEmptyParents(state, parcel);
}

/** Moves entries from `aside` to `kept`, where koi deletes them a week from now. */
export function dismissEntries(state: string, entries: readonly string[]): void {
  for (const name of entries)
    unless(['ENOENT'], () => renameSync(bytesOf(`${state}/aside/${name}`), newKeptEntry(state)));
}

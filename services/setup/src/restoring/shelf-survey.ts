// Finds the files that this host has set aside or kept. The agent may add a new entry at any moment, but the files of
// one directory appear there together, and never change.

import { rawOf } from '@koi/lib/base/raw-path';
import { isWithin, LAST_WRITES } from '@koi/lib/services/file-directories';
import { countOfFiles } from '../hosts/files-services.ts';
import { filesAt, namesIn, openBelow, sizeOf } from '../own-host/user-files.ts';
import { FileList } from './file-list.ts';
import { ENTRIES_MAX, type Parcel, type RestoreAnswer, type Selection } from './restore-request.ts';
import { shelvesIn } from './shelves.ts';

/** How many of a shelf's latest entries are listed by name. */
const NAMED_MAX = 5;

/** Returns the entries of a shelf that have one of these directories, the latest first. */
function timesIn(shelf: string, directories: readonly string[]): string[] {
  const has = (time: string, directory: string) => {
    using open = openBelow(shelf, time + rawOf(directory));
    return open !== undefined;
  };
  return namesIn(shelf)
    .filter((time) => /^[\w.-]+$/.test(time) && directories.some((one) => has(time, one)))
    .toSorted()
    .toReversed();
}

function isSelected(selection: Selection, state: string, shelf: string, time: string): boolean {
  if (selection.startsWith('/')) return isWithin(`${state}/${shelf}/${time}`, selection);
  return shelf === 'aside' && (selection === 'all' || time.endsWith(LAST_WRITES));
}

function parcelsOf(
  state: string,
  shelf: string,
  directory: string,
  selection: Selection,
): readonly Parcel[] {
  const path = `${state}/${shelf}`;
  const all = timesIn(path, [directory]).filter((time) =>
    isSelected(selection, state, shelf, time),
  );
  const parcels: Parcel[] = [];
  while (all.length > 0) {
    const times = all.splice(0, ENTRIES_MAX);
    const size = sizeOf(...times.map((time) => `${path}/${time}${rawOf(directory)}`));
    parcels.push({ shelf, directory, times, ...size });
  }
  return parcels;
}

function describeKept(shelf: string, directories: readonly string[]): readonly string[] {
  const times = timesIn(shelf, directories);
  const named = times
    .slice(0, NAMED_MAX)
    .map((time) => `${shelf}/${time}: ${countOfFiles(sizeOf(`${shelf}/${time}`).files)}`);
  const more = times.length - named.length;
  return more > 0 ? [...named, `and ${more} more in ${shelf}`] : named;
}

/** Returns the selected files as parcels, and lists the other files that this host has set aside or kept. */
export function surveyShelves(
  state: string,
  directories: readonly string[],
  selection: Selection,
): Partial<RestoreAnswer> {
  const shelves = shelvesIn(state);
  const aside = `${state}/aside`;
  const entries = namesIn(aside).toSorted();
  const parcels = shelves.flatMap((shelf) =>
    directories.flatMap((directory) => parcelsOf(state, shelf, directory, selection)),
  );
  const notes = parcels.flatMap(({ shelf, directory, times }) => {
    const list = new FileList();
    for (const time of times)
      for (const { below } of filesAt(`${state}/${shelf}/`, time + rawOf(directory)))
        list.add(below);
    return list.lines(`in ${state}/${shelf}`);
  });
  const [others, strays] = [new FileList(), new FileList()];
  const served = directories.map((directory) => rawOf(directory));
  for (const time of entries)
    for (const { below } of filesAt(`${aside}/${time}`)) {
      if (!served.some((directory) => below.startsWith(`${directory}/`))) strays.add(time + below);
      else if (!isSelected(selection, state, 'aside', time)) others.add(time + below);
    }
  return {
    parcels,
    entries,
    notes,
    others: others.lines(`in ${aside}`),
    strays: strays.lines(`in ${aside}`),
    kept: shelves
      .filter((shelf) => shelf !== 'aside')
      .flatMap((shelf) => describeKept(`${state}/${shelf}`, directories)),
  };
}

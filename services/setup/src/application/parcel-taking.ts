// Gives this host the master's files from a parcel. Each file that is replaced or removed is saved first, outside the
// application's directories: a web server would serve a copy next to it.
import { existsSync, lstatSync, mkdirSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { ParcelHead } from '@koi/lib/installation/installation-request';
import type { Entry } from '@koi/lib/installation/manifest';
import { isInScope, type Scope } from '@koi/lib/installation/scope';
import { surveyInstallation } from '@koi/lib/installation/survey';
import { unlessGone } from '@koi/lib/installation/tree-walk';
import { isWithin, shelfEntryAt } from '@koi/lib/services/file-directories';
import { refused } from '@koi/lib/terminal/command-failure';
import { runOrThrow } from '../own-host/local-programs.ts';
import { placeFinder, textOfPath, trustedPlaceOf } from './copied-places.ts';
import { accessFinderFor, removeEntry, saveFormer, writeEntry } from './entry-writing.ts';
import { type ArrivedParcel, receiveParcel } from './parcel-arrival.ts';

type Root = ParcelHead['roots'][number];

export interface Receiver {
  /** Where the former files are kept. */
  readonly directory: string;
  /** Returns what this host compares of the master's scope. */
  ownScope(service: string, scope: Scope): Scope;
}

function isAbsent({ path }: Pick<Entry, 'path'>): boolean {
  return unlessGone(() => lstatSync(textOfPath(path))) === undefined;
}

/** Returns the directories and links that this host lacks on the way to a path, in the order of their creation. */
function missingWayTo({ way }: Root): readonly Entry[] {
  const missing = way.filter(({ entry }) => isAbsent(entry));
  return missing.flatMap(({ entry, leadsTo }) => [...leadsTo.filter(isAbsent), entry]);
}

/** Returns the place of a path that may not exist yet, while its directory does. */
function futurePlaceOf(path: string, onMaster: string): string {
  if (existsSync(path)) return trustedPlaceOf(path);
  const isLink = lstatSync(path, { throwIfNoEntry: false }) !== undefined;
  return isLink ? onMaster : join(trustedPlaceOf(dirname(path)), basename(path));
}

function syncFileSystems(places: Iterable<string>): void {
  runOrThrow(['sync', '--file-system', '--', ...places]);
}

/** Puts the parcel's entries in place. Returns how many former files it has saved in `shelf`. */
function apply({ scope, roots, written, removed, arrived }: ArrivedParcel, shelf: string): number {
  const way = roots.flatMap(missingWayTo);
  const accessOf = accessFinderFor([...way, ...written]);
  for (const entry of way) {
    const path = textOfPath(entry.path);
    if (isAbsent(entry)) writeEntry(futurePlaceOf(path, path), entry, accessOf(entry));
  }
  const entries = [...removed, ...written];
  const touched = scope.paths.filter((path) => entries.some((one) => isWithin(one.path, path)));
  const places = new Map(
    touched.map((path) => {
      const { place = '' } = roots.find((one) => one.path === path) ?? {};
      return [path, futurePlaceOf(textOfPath(path), place)];
    }),
  );
  const placeOf = placeFinder(places);
  // Below a link or a file that becomes a directory, there is nothing to save.
  const made = written.filter(
    ({ kind, path }) => kind === 'directory' && !isDirectory(placeOf(path)),
  );
  const saved = entries
    .filter(({ path }) => !made.some((one) => path !== one.path && isWithin(path, one.path)))
    .filter(({ path }) => unlessGone(() => saveFormer(placeOf(path), shelf)));
  if (saved.length > 0) syncFileSystems([shelf]);
  for (const { path } of removed.toReversed()) removeEntry(placeOf(path));
  for (const entry of written)
    writeEntry(placeOf(entry.path), entry, accessOf(entry), arrived.get(entry.path));
  syncFileSystems(
    [...places.values()].map((place) => (existsSync(place) ? place : dirname(place))),
  );
  return saved.length;
}

function isDirectory(place: string): boolean {
  return unlessGone(() => lstatSync(place).isDirectory()) === true;
}

/** Receives a parcel and applies it. Returns sentences for the user. */
export async function takeParcel(
  input: AsyncIterable<Buffer>,
  receiver: Receiver,
): Promise<readonly string[]> {
  const arrivals = join(receiver.directory, '.arriving');
  rmSync(arrivals, { recursive: true, force: true });
  mkdirSync(arrivals, { recursive: true, mode: 0o700 });
  try {
    const parcel = await receiveParcel(input, arrivals);
    const { service, expected, written, removed } = parcel;
    const scope = receiver.ownScope(service, parcel.scope);
    const isAsShown =
      surveyInstallation(scope).digest === expected &&
      [...written, ...removed].every(({ path }) => isInScope(path, scope));
    if (!isAsShown)
      throw refused(
        "this host's files have changed since they were compared, so nothing was changed",
      );
    const shelf = join(receiver.directory, `${basename(service)}-${shelfEntryAt(Date.now())}`);
    const saved = apply(parcel, shelf);
    return saved === 0 ? [] : [`the files that were replaced or removed are in ${shelf}`];
  } finally {
    rmSync(arrivals, { recursive: true, force: true });
  }
}

// Gives this host the master's files from a parcel. Each file that is replaced or removed is saved first, outside the
// application's directories: a web server would serve a copy next to it.
import { existsSync, lstatSync, mkdirSync, readdirSync, readlinkSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { rawOf } from '@koi/lib/base/raw-path';
import { pathsTo } from '@koi/lib/installation/differences';
import type { Approach, ParcelHead } from '@koi/lib/installation/installation-request';
import { type Entry, shownPath } from '@koi/lib/installation/manifest';
import { isInScope, type Scope } from '@koi/lib/installation/scope';
import { surveyInstallation } from '@koi/lib/installation/survey';
import { systemPath, unlessGone } from '@koi/lib/installation/tree-walk';
import { isWithin, shelfEntryAt } from '@koi/lib/services/file-directories';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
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

function isDirectory(place: string): boolean {
  return unlessGone(() => lstatSync(place).isDirectory()) === true;
}

/** Returns the steps on the way to a path at which this host has a link with another target than the master's. */
function otherLinksTo({ way, path }: Root): readonly Approach[] {
  const found = way.filter(({ entry }) => {
    const place = textOfPath(entry.path);
    const isLink = entry.kind === 'link' && unlessGone(() => lstatSync(place).isSymbolicLink());
    return isLink && readlinkSync(place, 'latin1') !== entry.content;
  });
  if (found.length > 0) return found;
  throw refused(
    `${shownPath(path)} resolves to a different location than on the master, and koi cannot tell which link to change`,
    'make the links the same on both hosts',
  );
}

/** Returns the place of an entry whose directory exists. */
function placeInDirectory({ path }: Pick<Entry, 'path'>): string {
  return join(trustedPlaceOf(dirname(textOfPath(path))), basename(textOfPath(path)));
}

/** Returns the place of a path of the scope, which may not exist yet. `onMaster`: the master's place. */
function placeOfRoot(path: string, onMaster: string): string {
  if (existsSync(textOfPath(path))) return trustedPlaceOf(textOfPath(path));
  return isAbsent({ path }) ? placeInDirectory({ path }) : onMaster;
}

function syncFileSystems(places: Iterable<string>): void {
  runOrThrow(['sync', '--file-system', '--', ...places]);
}

/** Saves the files and links that are about to be replaced or removed. Returns whether there were any. */
function saveAll(
  { written, removed }: ParcelHead,
  placeOf: (path: string) => string,
  shelf: string,
): boolean {
  // Below a link or a file that becomes a directory, there is nothing to save.
  const made = new Set(
    written
      .filter(({ kind, path }) => kind === 'directory' && !isDirectory(placeOf(path)))
      .map(({ path }) => path),
  );
  const saved = [...removed, ...written].filter(
    ({ path }) => !made.has(dirname(path)) && saveFormer(placeOf(path), shelf),
  );
  return saved.length > 0;
}

/** Returns a path below a directory that the parcel does not remove. All paths have one character for each byte. */
function survivorIn(path: string, place: string, removed: ReadonlySet<string>): string | undefined {
  for (const entry of readdirSync(systemPath(place), { encoding: 'latin1' })) {
    const [inner, innerPlace] = [`${path}/${entry}`, `${place}/${entry}`];
    if (!removed.has(inner)) return innerPlace;
    const found =
      lstatSync(systemPath(innerPlace)).isDirectory() && survivorIn(inner, innerPlace, removed);
    if (found) return found;
  }
  return undefined;
}

/** Throws if a directory has to become a file or a link, but has something that koi would not remove. */
function requireRoom({ roots, written, removed, relinked }: ParcelHead): void {
  const going = new Set(removed.map(({ path }) => path));
  for (const root of roots) {
    const isInPlace = !relinked.includes(root.path) && existsSync(textOfPath(root.path));
    const top = rawOf(isInPlace ? trustedPlaceOf(textOfPath(root.path)) : root.place);
    for (const { path, kind } of written) {
      if (kind === 'directory' || !isWithin(path, root.path)) continue;
      const place = top + path.slice(root.path.length);
      // What is behind a link that becomes a directory stays as it is.
      const steps = pathsTo(place).filter((one) => isWithin(one, top));
      if (!steps.every((one) => isDirectory(textOfPath(one)))) continue;
      const survivor = survivorIn(path, place, going);
      if (survivor === undefined) continue;
      throw refused(
        `${shownPath(place)} is a ${kind} on the master, but a directory here. ` +
          `koi does not remove ${shownPath(survivor)} from it, so nothing was changed`,
        `move ${shownPath(survivor)} out of that directory`,
      );
    }
  }
}

/** Puts the parcel's entries in place. Returns whether it has saved former files in `shelf`. */
function apply(parcel: ArrivedParcel, shelf: string): boolean {
  const { scope, roots, written, removed, relinked, arrived } = parcel;
  const changedLinks = roots.filter(({ path }) => relinked.includes(path)).flatMap(otherLinksTo);
  const missingSteps = roots.flatMap(({ way }) => way).filter(({ entry }) => isAbsent(entry));
  const ways = [
    ...changedLinks.flatMap(({ leadsTo }) => leadsTo),
    ...missingSteps.flatMap(({ entry, leadsTo }) => [...leadsTo, entry]),
  ].filter(isAbsent);
  const links = changedLinks.map(({ entry }) => entry);
  const accessOf = accessFinderFor([...ways, ...written, ...links]);
  // Several paths may share a part of their way.
  for (const entry of ways)
    if (isAbsent(entry)) writeEntry(placeInDirectory(entry), entry, accessOf(entry));

  const touched = scope.paths.filter((path) =>
    [...removed, ...written].some((one) => isWithin(one.path, path)),
  );
  const places = new Map(
    touched.map((path) => {
      const { place = '' } = roots.find((one) => one.path === path) ?? {};
      return [path, relinked.includes(path) ? place : placeOfRoot(path, place)];
    }),
  );
  const placeOf = placeFinder(places);
  const savedLinks = new Set(links.map(placeInDirectory));
  for (const place of savedLinks) saveFormer(place, shelf);
  const hasSaved = saveAll(parcel, placeOf, shelf) || savedLinks.size > 0;
  if (hasSaved) syncFileSystems([shelf]);
  for (const { path } of removed.toReversed()) removeEntry(placeOf(path));
  for (const entry of written)
    writeEntry(placeOf(entry.path), entry, accessOf(entry), arrived.get(entry.path));
  const directories = [...places.values()].map((place) =>
    isDirectory(place) ? place : dirname(place),
  );
  syncFileSystems(directories);
  // A release is complete before a link leads to it.
  for (const entry of links) writeEntry(placeInDirectory(entry), entry, accessOf(entry));
  if (links.length > 0) syncFileSystems([...savedLinks].map(dirname));
  return hasSaved;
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
    requireRoom(parcel);
    try {
      return apply(parcel, shelf)
        ? [`the files that were replaced or removed are saved in ${shelf}`]
        : [];
    } catch (error) {
      if (!existsSync(shelf)) throw error;
      throw refused(
        `${messageOf(error)}. The copy is incomplete, and this host's previous files are in ${shelf}`,
        ...(error instanceof Failure ? error.hints : []),
      );
    }
  } finally {
    rmSync(arrivals, { recursive: true, force: true });
  }
}

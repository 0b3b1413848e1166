// Lists the files of data that a copy shall replace. No server runs, so its configuration and its indexes tell which
// logs are its own.
import { existsSync, lstatSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { oldNamesIn, realPathOf } from '../../io/data-directory.ts';
import { mayAccess, namesIn, textOf } from '../../io/owned-files.ts';
import { logsInIndex, type OldEntry, planReplacement } from '../core/old-data.ts';
import { type ServerOption, systemFilesIn } from '../core/server-options.ts';
import { relayIndexOf } from './data-facts.ts';
import type { MysqlPlaces } from './places.ts';

/** The paths and options that show which files belong to the server. */
export interface Layout {
  readonly places: MysqlPlaces;
  readonly options: readonly ServerOption[];
  /** Whether the server looks for tablespaces in all directories below its data, as MySQL does. */
  readonly scansDirectories: boolean;
}

/** The depth limit of the search for tablespaces, since links may form a cycle. */
const DEPTH_MAX = 5;

function hasTablespaces(path: string, depth = 0): boolean {
  if (basename(path).startsWith('.') || depth > DEPTH_MAX || !mayAccess(path, 'read')) return false;
  if (!statSync(path).isDirectory()) return /\.ib[du]$|\/undo_\d+$/.test(path);
  return namesIn(path).some((name) => hasTablespaces(join(path, name), depth + 1));
}

function entriesIn(directory: string): readonly OldEntry[] {
  return oldNamesIn(directory).map((name) => {
    const path = join(directory, name);
    const status = lstatSync(path);
    if (!status.isDirectory())
      return { name, kind: status.isSymbolicLink() ? 'link' : 'file', inner: [] };
    if (!mayAccess(path, 'write')) return { name, kind: 'closed', inner: [] };
    const kind = status.dev === statSync(directory).dev ? 'directory' : 'mount';
    return { name, kind, inner: namesIn(path) };
  });
}

/** Resolves a name against the data directory, and the links in its directory, as the server would. */
function pathOf(data: string, name: string): string {
  const path = resolve(realPathOf(data), name);
  return join(realPathOf(dirname(path)), basename(path));
}

/**
 * Returns the possible paths of the binary log's index: the configured one, or else the defaults with and without the
 * extension of the log's name, which the server may cut. Only a file that lists logs counts as an index in any case.
 */
export function binaryIndexesOf({ binaryIndex, binaryLog }: MysqlPlaces): readonly string[] {
  const start = binaryLog || 'koi-bin';
  const defaults = [start, start.replace(/\.[^./]*$/, '')].map((name) => `${name}.index`);
  return binaryIndex === '' ? [...new Set(defaults)] : [binaryIndex];
}

/** The logs that an index lists, and then the index: an interrupted removal needs it to continue. */
function filesOfIndex(data: string, index: string): readonly string[] {
  const logs = logsInIndex(textOf(pathOf(data, index)) ?? '');
  if (logs === undefined) return [];
  return [...logs.flatMap((log) => [`${log}.idx`, log]), index].map((name) => pathOf(data, name));
}

/**
 * Returns the server's binary logs and relay logs with their indexes and state files, also outside the data directory.
 * Old binary logs would add their transactions to those of the copy.
 */
function logFilesOf(places: MysqlPlaces): readonly string[] {
  const { data, sourceFile, relayPlaceFile } = places;
  const present = [...binaryIndexesOf(places), relayIndexOf({ places })];
  // The server has had these with other options. What they list elsewhere may be another server's by now.
  const earlier = namesIn(data)
    .filter((name) => name.endsWith('.index') && lstatSync(join(data, name)).isFile())
    .filter((name) => mayAccess(join(data, name), 'write'))
    .flatMap((index) => filesOfIndex(data, index))
    .filter((path) => dirname(path) === realPathOf(data));
  const states = [sourceFile, relayPlaceFile, `${places.binaryLog || 'koi-bin'}.state`];
  const all = [
    ...present.flatMap((index) => filesOfIndex(data, index)),
    ...earlier,
    ...states.map((name) => pathOf(data, name)),
  ];
  return [...new Set(all)].filter((path) => existsSync(path));
}

/**
 * Reads the data directory, and returns which old files the copy in `copy` would remove, keep or hide, and which are in
 * its way. It changes nothing. `logs` has absolute paths, and the other lists are relative to the data directory.
 */
export function replacementBy(copy: string, { places, options, scansDirectories }: Layout) {
  const { data } = places;
  const logs = logFilesOf(places);
  const inData = (path: string) => relative(realPathOf(data), path);
  const firstNamesOf = ({ value }: ServerOption) =>
    [relative(data, resolve(data, value)), inData(pathOf(data, value))].map(
      (path) => path.split('/')[0] ?? '',
    );
  const plan = planReplacement({
    entries: entriesIn(data),
    named: new Set([...logs.map(inData), ...systemFilesIn(options).map((file) => basename(file))]),
    configured: new Set(options.flatMap(firstNamesOf)),
    copy: entriesIn(copy),
    hasTablespaces: (path) => scansDirectories && hasTablespaces(join(data, path)),
  });
  return { ...plan, logs };
}

// Finds the files with a server's data, and its last warnings and errors.
import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { mayAccess, namesIn, writtenAt } from '../io/owned-files.ts';
import { type Configuration, decoded, hasOwnLog } from './configuration.ts';
import { type DataFile, type DiskData, type DiskPoint, FILE_NAMES } from './core/disk-data.ts';
import { publicErrors, publicLogLine } from './core/public-texts.ts';

/** The start of the name of a directory with the files from before a rebuild. Its time follows. */
export const ASIDE = 'koi.before-rebuild.';

/** A data file without keys has fewer bytes than this. */
const EMPTY_MAX = 4_096;

/** The last warnings are looked for in so many bytes at the end of the log. */
const LOG_END = 262_144;
const WARNINGS = 5;

/** The allowance for Redis' coarser clock, in milliseconds. */
const CLOCK_TICK = 20;

/** Reads up to `length` bytes of a file. A negative `start` counts from the end. */
function partOf(file: string, start: number, length: number): Buffer {
  const descriptor = openSync(file, 'r');
  try {
    const position = start < 0 ? Math.max(0, fstatSync(descriptor).size + start) : start;
    const bytes = Buffer.alloc(length);
    return bytes.subarray(0, readSync(descriptor, bytes, 0, length, position));
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Whether a dump or append-only file may contain keys. Without keys, a dump selects no database, and a log has no
 * command.
 */
function hasData(file: string): boolean {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (!stats?.isFile()) return false;
  if (stats.size > EMPTY_MAX || !mayAccess(file, 'read')) return stats.size > 0;
  return /\xfe.\xfb|(^|\n)\$/s.test(partOf(file, 0, EMPTY_MAX).toString('latin1'));
}

function dataFileOf(path: string, files: readonly string[]): DataFile {
  return {
    path,
    hasData: files.some(hasData),
    writtenAt: Math.max(...files.map(writtenAt)) || undefined,
  };
}

/**
 * Returns when the writing of a dump began, in wall-clock milliseconds, or undefined if unknown. Its field `ctime` has
 * a byte for the type, and four for the seconds. A file of commands has no such field.
 */
function startOf(dump: string): number | undefined {
  if (!mayAccess(dump, 'read')) return undefined;
  const bytes = partOf(dump, 0, EMPTY_MAX);
  const place = bytes.toString('latin1', 0, 1) === '*' ? -1 : bytes.indexOf('ctime');
  return place < 0 || bytes.length < place + 10 ? undefined : bytes.readUInt32LE(place + 6) * 1_000;
}

function pathsIn(directory: string): readonly string[] {
  return mayAccess(directory, 'read')
    ? namesIn(directory).map((name) => join(directory, name))
    : [];
}

/** Returns any dump or append-only file with data in the directory or directly below it, except temporary files. */
function unusedFileIn(directory: string): string | undefined {
  const paths = pathsIn(directory);
  const files = [
    ...paths.filter((path) => /\.(rdb|aof)$/.test(path)),
    ...paths.flatMap(pathsIn).filter((path) => /\.(base\.rdb|incr\.aof)$/.test(path)),
  ];
  return files.find((file) => !basename(file).startsWith('temp-') && hasData(file));
}

type Names = Pick<Configuration, 'directory' | 'get'>;

/**
 * Returns the settings that locate the data files, by name: `dir`, and the names of the dump and the append-only files.
 * Defaults are filled in.
 */
export function fileSettingsIn({ directory, get }: Names): ReadonlyMap<string, string> {
  const names = Object.entries(FILE_NAMES).map(
    ([name, usual]) => [name, get(name) ?? usual] as const,
  );
  return new Map([['dir', directory], ...names]);
}

/**
 * Returns the paths of the append-only file: the single file of Redis 6.2, and the parts that later versions keep in a
 * directory.
 */
function aofFilesOf({ directory, get }: Names) {
  const single = join(directory, get('appendfilename') ?? FILE_NAMES.appendfilename);
  const paths = pathsIn(join(directory, get('appenddirname') ?? FILE_NAMES.appenddirname));
  return {
    single,
    parts: paths.filter((part) => basename(part).startsWith(`${basename(single)}.`)),
  };
}

/**
 * Returns the end of the append-only file as "GENERATION.SIZE", or undefined if there is none. Each rewrite starts a
 * part with a higher number. A single file starts with a dump instead, whose time is the generation.
 */
function aofPositionOf(names: Names): string | undefined {
  const { single, parts } = aofFilesOf(names);
  const [last = { file: single, number: (startOf(single) ?? 0) / 1_000 }] = parts
    .map((file) => ({ file, number: Number(/\.(\d+)\.incr\.aof$/.exec(file)?.[1]) }))
    .filter(({ number }) => number > 0)
    .toSorted((one, other) => other.number - one.number);
  const size = statSync(last.file, { throwIfNoEntry: false })?.size;
  // Without that dump, nothing tells a shorter file from an older one.
  const isUnordered =
    last.number === 0 && names.get('aof-use-rdb-preamble')?.toLowerCase() === 'no';
  return size === undefined ? undefined : `${last.number}.${isUnordered ? 0 : size}`;
}

/**
 * Returns how recent a running server's data are: the present time in seconds, and the end of its append-only file if
 * it writes one. After a restart, koi compares the files on disk with this point.
 */
export function pointOf(names: Names, writesAof: boolean): DiskPoint {
  // Redis reads a coarser clock, and its next dump must not seem older.
  const time = Math.floor((Date.now() - CLOCK_TICK) / 1_000);
  return { time, aofPosition: writesAof ? aofPositionOf(names) : undefined };
}

/**
 * Inspects the configured dump and append-only file: whether they have keys, and how recent they are. Also searches for
 * any other data file in the data directory, and in `usual`, the package's directory.
 */
export function diskDataOf(configuration: Configuration, usual: string | undefined): DiskData {
  const { directory } = configuration;
  const dump = join(directory, configuration.get('dbfilename') ?? FILE_NAMES.dbfilename);
  const { single, parts } = aofFilesOf(configuration);
  return {
    dump: { ...dataFileOf(dump, [dump]), startedAt: startOf(dump) },
    aof: { ...dataFileOf(single, [single, ...parts]), position: aofPositionOf(configuration) },
    unusedFile: unusedFileIn(directory) ?? (usual === undefined ? undefined : unusedFileIn(usual)),
  };
}

/** Returns the directories in which rebuilds have set this server's files aside. */
export function setAsideIn({ directory, get }: Names): string[] {
  const logs = join(directory, get('appenddirname') ?? FILE_NAMES.appenddirname);
  return [directory, logs].flatMap(pathsIn).filter((path) => basename(path).startsWith(ASIDE));
}

function endOf(file: string): string {
  const isFile = statSync(file, { throwIfNoEntry: false })?.isFile();
  return isFile ? partOf(file, -LOG_END, LOG_END).toString('latin1') : '';
}

/**
 * Returns the last five warnings of the server's log file and the last five messages in the file `errors`, its error
 * output, without secrets. The log is left out if it goes to koi's log anyway.
 */
export function lastWarnings(configuration: Configuration, errors: string): readonly string[] {
  const file = resolve(configuration.directory, configuration.get('logfile') ?? '');
  const log = hasOwnLog(configuration) ? endOf(file) : '';
  const warnings = log.split('\n').filter((line) => line.includes(' # '));
  return [
    ...warnings.slice(-WARNINGS).map(publicLogLine),
    ...publicErrors(endOf(errors), configuration.lines).slice(-WARNINGS),
  ].map(decoded);
}

// Finds the files with a server's data, and its last warnings and errors.
import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { mayAccess, namesIn, writtenAt } from '../io/owned-files.ts';
import { type Configuration, decoded, hasOwnLog } from './configuration.ts';
import { type DataFile, type DiskData, type DiskPoint, FILE_NAMES } from './core/disk-data.ts';
import { publicErrors, publicLogLine } from './core/public-texts.ts';

/** A file without keys is shorter. */
const EMPTY_MAX = 4_096;

/** The last warnings are looked for in so many bytes at the end of the log. */
const LOG_END = 262_144;
const WARNINGS = 5;

/** In milliseconds. */
const CLOCK_TICK = 20;

/** A negative start counts from the end. */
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

/** Without keys, a dump selects no database, and a log has no command. */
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

/** The field `ctime` at its beginning: a byte for the type, and four for the seconds. Commands have none. */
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

function unusedFileIn(directory: string): string | undefined {
  const paths = pathsIn(directory);
  const files = [
    ...paths.filter((path) => /\.(rdb|aof)$/.test(path)),
    ...paths.flatMap(pathsIn).filter((path) => /\.(base\.rdb|incr\.aof)$/.test(path)),
  ];
  return files.find((file) => !basename(file).startsWith('temp-') && hasData(file));
}

type Names = Pick<Configuration, 'directory' | 'get'>;

export function fileSettingsIn({ directory, get }: Names): ReadonlyMap<string, string> {
  const names = Object.entries(FILE_NAMES).map(
    ([name, usual]) => [name, get(name) ?? usual] as const,
  );
  return new Map([['dir', directory], ...names]);
}

/** Redis 6.2 has a single log file, which later versions move to a directory with several. */
function aofFilesOf({ directory, get }: Names) {
  const single = join(directory, get('appendfilename') ?? FILE_NAMES.appendfilename);
  const paths = pathsIn(join(directory, get('appenddirname') ?? FILE_NAMES.appenddirname));
  return {
    single,
    parts: paths.filter((part) => basename(part).startsWith(`${basename(single)}.`)),
  };
}

/** Each rewrite starts a part with a higher number. A single file then starts with a dump, which has its time. */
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

/** How far the data of a running server are. */
export function pointOf(names: Names, writesAof: boolean): DiskPoint {
  // Redis reads a coarser clock, and its next dump must not seem older.
  const time = Math.floor((Date.now() - CLOCK_TICK) / 1_000);
  return { time, aofPosition: writesAof ? aofPositionOf(names) : undefined };
}

/** `usual`: the package's directory, in which the data may be, too. */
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

function endOf(file: string): string {
  const isFile = statSync(file, { throwIfNoEntry: false })?.isFile();
  return isFile ? partOf(file, -LOG_END, LOG_END).toString('latin1') : '';
}

/** `errors` has the server's error output. Its log adds nothing if it goes to koi's log anyway. */
export function lastWarnings(configuration: Configuration, errors: string): readonly string[] {
  const file = resolve(configuration.directory, configuration.get('logfile') ?? '');
  const log = hasOwnLog(configuration) ? endOf(file) : '';
  const warnings = log.split('\n').filter((line) => line.includes(' # '));
  return [
    ...warnings.slice(-WARNINGS).map(publicLogLine),
    ...publicErrors(endOf(errors), configuration.lines).slice(-WARNINGS),
  ].map(decoded);
}

// Finds the files with a server's data, and its last warnings and errors.
import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import type { DataFile, DiskData } from '../core/redis/disk-data.ts';
import { publicErrors, publicLogLine } from '../core/redis/public-texts.ts';
import { mayAccess, namesIn, writtenAt } from '../io/owned-files.ts';
import { type Configuration, decoded } from './redis-configuration.ts';

/** A file without keys is shorter. */
const EMPTY_MAX = 4_096;

/** The last warnings are looked for in so many bytes at the end of the log. */
const LOG_END = 262_144;
const WARNINGS = 5;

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

/** The field `ctime` at its beginning: a byte for the type, and four for the seconds. */
function startOf(dump: string): number | undefined {
  if (!mayAccess(dump, 'read')) return undefined;
  const bytes = partOf(dump, 0, EMPTY_MAX);
  const place = bytes.indexOf('ctime');
  return place < 0 || bytes.length < place + 10 ? undefined : bytes.readUInt32LE(place + 6) * 1_000;
}

function pathsIn(directory: string): readonly string[] {
  return mayAccess(directory, 'read')
    ? namesIn(directory).map((name) => join(directory, name))
    : [];
}

function strayIn(directory: string): string | undefined {
  const paths = pathsIn(directory);
  const files = [
    ...paths.filter((path) => /\.(rdb|aof)$/.test(path)),
    ...paths.flatMap(pathsIn).filter((path) => /\.(base\.rdb|incr\.aof)$/.test(path)),
  ];
  return files.find((file) => !basename(file).startsWith('temp-') && hasData(file));
}

/** `usual`: the package's directory, in which the data may be, too. */
export function diskDataOf(configuration: Configuration, usual: string | undefined): DiskData {
  const { directory } = configuration;
  const dump = join(directory, configuration.get('dbfilename') ?? 'dump.rdb');
  // Redis 6.2 has a single log file, which later versions move to a directory with several.
  const log = join(directory, configuration.get('appendfilename') ?? 'appendonly.aof');
  const parts = pathsIn(join(directory, configuration.get('appenddirname') ?? 'appendonlydir'));
  return {
    dump: { ...dataFileOf(dump, [dump]), startedAt: startOf(dump) },
    log: dataFileOf(log, [
      log,
      ...parts.filter((part) => basename(part).startsWith(`${basename(log)}.`)),
    ]),
    stray: strayIn(directory) ?? (usual === undefined ? undefined : strayIn(usual)),
  };
}

function endOf(file: string): string {
  const isFile = statSync(file, { throwIfNoEntry: false })?.isFile();
  return isFile ? partOf(file, -LOG_END, LOG_END).toString('latin1') : '';
}

/** `errors` has the server's error output. Its log adds nothing if it goes to koi's log anyway. */
export function lastWarnings(configuration: Configuration, errors: string): readonly string[] {
  const log = endOf(resolve(configuration.directory, configuration.get('logfile') ?? ''));
  const warnings = log.split('\n').filter((line) => line.includes(' # '));
  return [
    ...warnings.slice(-WARNINGS).map(publicLogLine),
    ...publicErrors(endOf(errors), configuration.lines).slice(-WARNINGS),
  ].map(decoded);
}

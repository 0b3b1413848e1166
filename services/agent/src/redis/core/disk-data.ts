// The files with a server's data, and which of them it has to load.
import { compareServiceData } from '@koi/lib/protocol/service-data';

/** Times are milliseconds of the wall clock. */
export interface DataFile {
  readonly path: string;
  /** Redis also writes dumps and logs without any keys. */
  readonly hasData: boolean;
  /** Undefined if it does not exist. */
  readonly writtenAt: number | undefined;
}

export interface DiskData {
  /**
   * `startedAt` is when the writing of the dump began. It is read from the dump itself, to the second, since a copied
   * file may have a later date.
   */
  readonly dump: DataFile & { readonly startedAt: number | undefined };
  /** All files of the log together. Its position is the number of its last rewrite, a dot, and its length since. */
  readonly aof: DataFile & { readonly position: string | undefined };
  /** A file with data that the configuration does not name. */
  readonly unusedFile: string | undefined;
}

/** The settings that name the files in `dir`, with their defaults. */
export const FILE_NAMES = {
  dbfilename: 'dump.rdb',
  appendfilename: 'appendonly.aof',
  appenddirname: 'appendonlydir',
} as const;

/**
 * Whether the server should start from its append-only file rather than its dump, judged by which has the newer data.
 * Redis itself decides by `appendonly` alone: without a log it starts empty, and then overwrites the dump.
 */
export function loadsAof({ dump, aof }: DiskData, wantsAof: boolean): boolean {
  if (!aof.hasData) return wantsAof && dump.writtenAt === undefined;
  const appendedAt = aof.writtenAt ?? 0;
  if (!dump.hasData || appendedAt > (dump.writtenAt ?? 0)) return true;
  // If the dump was started after the last write to the log, the log was no longer in use, or both have the same data.
  return wantsAof && (dump.startedAt === undefined || appendedAt > dump.startedAt + 1_000);
}

/** How recent a host's data are. Points of different hosts cannot be compared. */
export interface DiskPoint {
  /** In seconds of the wall clock. */
  readonly time: number;
  /** Undefined without a log that has these data. */
  readonly aofPosition: string | undefined;
}

/**
 * Returns how recent the data are that a server would load from this disk: their time, and the position of the
 * append-only file unless the server would skip newer writes in it.
 */
export function startPointOf(disk: DiskData, wantsAof: boolean): DiskPoint {
  const { dump, aof } = disk;
  const [dumpedAt, appendedAt] = [dump.startedAt ?? 0, aof.writtenAt ?? 0];
  const isFromAof = loadsAof(disk, wantsAof);
  return {
    time: Math.floor((isFromAof ? appendedAt : dumpedAt) / 1_000),
    aofPosition: isFromAof || appendedAt <= dumpedAt + 1_000 ? aof.position : undefined,
  };
}

/**
 * Whether the data that a server has loaded (`start`) are at least as recent as `point`. The date of an append-only
 * file counts only if there is no position to compare: a copy of an old file has a new date.
 */
export function hasReached(start: DiskPoint, isFromAof: boolean, point: DiskPoint): boolean {
  if (point.aofPosition === undefined) return start.time >= point.time;
  if (compareServiceData(start.aofPosition ?? '', point.aofPosition) >= 0) return true;
  return !isFromAof && start.time >= point.time;
}

/** Formats a point as "1700000000", or as "1700000000/3.4096" if it has a position in the append-only file. */
export function pointText({ time, aofPosition }: DiskPoint): string {
  return aofPosition === undefined ? `${time}` : `${time}/${aofPosition}`;
}

/** Parses "TIME" or "TIME/AOF-POSITION", as `pointText` writes it. Undefined for any other text. */
export function pointIn(text: string): DiskPoint | undefined {
  const [, time, aofPosition] = /^(\d{1,15})(?:\/(\d{1,19}\.\d{1,19}))?$/.exec(text) ?? [];
  return time === undefined ? undefined : { time: Number(time), aofPosition };
}

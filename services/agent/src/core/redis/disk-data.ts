// The files with a server's data, and which of them it has to load.

/** Times are milliseconds of the wall clock. */
export interface DataFile {
  readonly path: string;
  /** Redis also writes dumps and logs without any keys. */
  readonly hasData: boolean;
  /** Undefined if it does not exist. */
  readonly writtenAt: number | undefined;
}

export interface DiskData {
  /** Its start is read from the dump itself, to the second, since a copied file may have a later date. */
  readonly dump: DataFile & { readonly startedAt: number | undefined };
  /** All files of the log together. */
  readonly log: DataFile;
  /** A file with data that the configuration does not name. */
  readonly stray: string | undefined;
}

/** Redis itself decides by `appendonly` alone: without a log it starts empty, and then overwrites the dump. */
export function loadsLog({ dump, log }: DiskData, wantsLog: boolean): boolean {
  if (!log.hasData) return wantsLog && dump.writtenAt === undefined;
  const loggedAt = log.writtenAt ?? 0;
  if (!dump.hasData || loggedAt > (dump.writtenAt ?? 0)) return true;
  // If the dump was started after the last write to the log, this was no longer in use, or both have the same data.
  return wantsLog && (dump.startedAt === undefined || loggedAt > dump.startedAt + 1_000);
}

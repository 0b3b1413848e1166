// R5: records the state of the files that a pass is about to displace. Their ctime shows reliably when they last
// changed, since no program can set it, but moving them resets it.
import type { Stats } from 'node:fs';
import type { Duration, WallTime } from '@koi/lib/base/time';
import type { Shared } from './core/fate.ts';
import { MANY_FILES } from './core/mark.ts';
import { databaseOfLog, parentOf, type RawPath } from './core/paths.ts';
import type { LocalDirectory } from './local-directory.ts';
import { giveWay, statusOf } from './open-directory.ts';

/** On a standby, rsync gives a directory the master's date, which is a little older than its ctime. */
const COPIED_WITHIN: Duration = 60_000;

export interface BeforePass {
  /** `changedAt` is a file's ctime, or that of its SQLite log, or when a directory above it was renamed. */
  readonly files: ReadonlyMap<
    RawPath,
    { readonly changedAt: WallTime; readonly mtimeMs: WallTime }
  >;
  /** The directories that the master lacks. rsync's backup has only those with a file. */
  readonly directories: ReadonlyMap<RawPath, Stats>;
  /** The master has none of the files. It may have been emptied while koi did not look. */
  readonly isAllGone: boolean;
}

/**
 * Returns the state of the paths that the pass may displace. A comparison has found that those in `removed` have to go,
 * and `others` are all other paths that the pass may change.
 */
export async function lookAtDisplaced(
  local: Pick<LocalDirectory, 'raw' | 'hasFile'>,
  removed: ReadonlySet<RawPath>,
  others: readonly RawPath[],
  { source }: Shared,
): Promise<BeforePass> {
  const renames = new Map([[local.raw, 0]]);
  function renamedAt(directory: RawPath): WallTime {
    const known = renames.get(directory);
    if (known !== undefined) return known;
    const { ctimeMs = 0, mtimeMs = 0 } = statusOf(directory) ?? {};
    const isRenamed = ctimeMs > mtimeMs + (source === 'this-host' ? 0 : COPIED_WITHIN);
    const time = Math.max(isRenamed ? ctimeMs : 0, renamedAt(parentOf(directory)));
    renames.set(directory, time);
    return time;
  }
  const files = new Map<RawPath, { changedAt: WallTime; mtimeMs: WallTime }>();
  const directories = new Map<RawPath, Stats>();
  for (const path of [...removed, ...others]) {
    await giveWay();
    const status = statusOf(path);
    if (status === undefined) continue;
    const changedAt = Math.max(status.ctimeMs, renamedAt(parentOf(path)));
    if (!status.isDirectory()) files.set(path, { changedAt, mtimeMs: status.mtimeMs });
    else if (removed.has(path)) directories.set(path, status);
  }
  // A SQLite log is useless without the exact version of its database, so the database counts as changed whenever its
  // log is.
  for (const [path, { changedAt }] of files) {
    const database = files.get(databaseOfLog(path));
    if (database !== undefined) database.changedAt = Math.max(database.changedAt, changedAt);
  }
  const isAllGone =
    removed.size >= MANY_FILES && !(await local.hasFile((path) => !removed.has(path)));
  return { files, directories, isAllGone };
}

// R4: syncs individual files to the master's disk. Syncing the whole file system would hold up a database that shares
// it.
import { closeSync, constants, fsync, openSync } from 'node:fs';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import { GONE, unless } from '@koi/lib/base/files';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { Duration, WallTime } from '@koi/lib/base/time';
import type { Changes } from './core/change-log.ts';
import { parentOf, type RawPath } from './core/paths.ts';
import type { LocalDirectory } from './local-directory.ts';
import { entriesOf, giveWay, openDirectory, statusOf } from './open-directory.ts';

/** Older changes are assumed to be on disk, since Linux starts to write a file back after half a minute. */
export const WRITTEN_BACK_WITHIN: Duration = 120_000;

/** Syncs that run together share a commit of the file system's journal. */
const PARALLEL_SYNCS = 32;

/** A large tree is synced in parts of this many paths. */
const PATHS_PER_BATCH = 500;

/** Syncs these paths and their parent directories. */
export async function syncPaths(paths: readonly RawPath[]): Promise<void> {
  const byParent = Map.groupBy(new Set([...paths, ...paths.map(parentOf)]), parentOf);
  const descriptors: number[] = [];
  async function syncOpened(): Promise<void> {
    const syncs = descriptors
      .splice(0)
      .map((one) => promisify(fsync)(one).finally(() => closeSync(one)));
    await Promise.all(syncs);
  }
  try {
    for (const [parent, children] of byParent) {
      using open = openDirectory(parent || '/');
      if (open === undefined) continue;
      for (const path of children) {
        const descriptor = openForSync(`${open.path}/${basename(path)}`);
        if (descriptor !== undefined) descriptors.push(descriptor);
        if (descriptors.length === PARALLEL_SYNCS) await syncOpened();
      }
    }
  } finally {
    await syncOpened();
  }
}

/**
 * Syncs the paths in a list of changes. Without a list, it searches all directories for files that have changed
 * recently and after `syncedUntil`.
 */
export async function syncChanges(
  changes: Changes | undefined,
  directories: readonly Pick<LocalDirectory, 'raw' | 'isCopied' | 'facts'>[],
  syncedUntil: WallTime,
): Promise<void> {
  const usable = directories.filter(({ facts }) => facts.refusal === undefined);
  const { entries = [], removed = [], trees = usable.map(({ raw }) => raw) } = changes ?? {};
  const isCopied = (path: RawPath) => usable.some((one) => one.isCopied(path));
  const since = Math.max(Date.now() - WRITTEN_BACK_WITHIN, changes ? 0 : syncedUntil);
  const paths = [...entries, ...removed, ...trees];
  for (const tree of trees)
    for await (const path of changedSince(since, tree, isCopied)) {
      paths.push(path);
      if (paths.length >= PATHS_PER_BATCH) await syncPaths(paths.splice(0));
    }
  await syncPaths(paths);
}

/** Yields the files and directories below a directory whose ctime is later than `time`. */
export async function* changedSince(
  time: WallTime,
  directory: RawPath,
  isCopied: (path: RawPath) => boolean,
): AsyncGenerator<RawPath> {
  for (const entry of entriesOf(directory)) {
    const path = `${directory}/${entry.name}`;
    await giveWay();
    if (!isCopied(path)) continue;
    if ((statusOf(path)?.ctimeMs ?? 0) > time) yield path;
    if (entry.isDirectory()) yield* changedSince(time, path, isCopied);
  }
}

/** Opens a file or a directory. Returns undefined for anything else, or if the path no longer exists. */
function openForSync(path: RawPath): number | undefined {
  const status = statusOf(path);
  if (!status?.isFile() && !status?.isDirectory()) return undefined;
  return unless(GONE, () => openSync(bytesOf(path), constants.O_NOFOLLOW | constants.O_NONBLOCK));
}

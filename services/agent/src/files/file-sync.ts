// R4: puts single files of the master on its disk. A sync of the whole file system would hold up a database that shares it.
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { basename } from 'node:path';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { Duration } from '@koi/lib/base/time';
import type { Changes } from './core/change-log.ts';
import { parentOf, type RawPath } from './core/paths.ts';
import type { LocalDirectory } from './local-directory.ts';
import { filesBelow, isGone, openDirectory, statusOf } from './open-directory.ts';

/** Linux begins to write a file back after half a minute by itself. */
const WRITTEN_BACK_WITHIN: Duration = 120_000;

/** Syncs that run together share a commit of the file system's journal. */
const AT_ONCE = 32;

/** Syncs these files and directories, and the directories that have their names, or have had them. */
export async function syncPaths(paths: readonly RawPath[]): Promise<void> {
  const all = [...new Set([...paths, ...paths.map(parentOf)])];
  for (let start = 0; start < all.length; start += AT_ONCE)
    await Promise.all(all.slice(start, start + AT_ONCE).map(syncOne));
}

/** Syncs the paths of a list of changes. Without a list, it looks for the recent changes in all directories. */
export async function syncChanges(
  changes: Changes | undefined,
  directories: readonly Pick<LocalDirectory, 'raw' | 'isCopied' | 'facts'>[],
): Promise<void> {
  const usable = directories.filter(({ facts }) => facts.refusal === undefined);
  const { entries = [], removed = [], trees = usable.map(({ raw }) => raw) } = changes ?? {};
  const paths = [...entries, ...removed, ...trees];
  const since = Date.now() - WRITTEN_BACK_WITHIN;
  const noteIfRecent = (path: RawPath) => {
    if (!usable.some(({ isCopied }) => isCopied(path))) return false;
    if ((statusOf(path)?.ctimeMs ?? 0) > since) paths.push(path);
    return true;
  };
  for (const tree of trees) for await (const _ of filesBelow(tree, noteIfRecent));
  await syncPaths(paths);
}

async function syncOne(path: RawPath): Promise<void> {
  using parent = openDirectory(parentOf(path) || '/');
  const place = parent && `${parent.path}/${basename(path)}`;
  const status = place && statusOf(place);
  if (!status || !(status.isFile() || status.isDirectory())) return;
  try {
    await using file = await open(bytesOf(place), constants.O_NOFOLLOW | constants.O_NONBLOCK);
    await file.sync();
  } catch (error) {
    if (!isGone(error)) throw error;
  }
}

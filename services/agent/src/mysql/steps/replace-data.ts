// Puts a complete copy in the place of the server's old files, and leaves all other files where they are. It
// continues after a crash at any point.
import { existsSync, lstatSync, readlinkSync } from 'node:fs';
import { copyFile, link, rename } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { formatBytes } from '@koi/lib/base/byte-size';
import { hasCode } from '@koi/lib/base/caught-error';
import { listed } from '../../core/rules/differences.ts';
import { newCopyIn, placeCopyAfter, removeTree } from '../../io/data-directory.ts';
import type { Task } from '../../io/database.ts';
import { namesIn, removeDurably, writtenAt } from '../../io/owned-files.ts';
import { systemFilesIn } from '../core/server-options.ts';
import { filesInIndex } from '../server/data-facts.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { hasLocalWrites } from '../server/local-writes.ts';
import { askPlaces, optionsOf, placesIn } from '../server/places.ts';
import { binaryIndexesOf, type Layout, replacementBy } from '../server/replaced-files.ts';

/**
 * The number of binary logs that are searched for a standby's own writes. koi notices such a write within seconds, but
 * each restart since then has begun another log.
 */
const RECENT_LOGS = 10;

/** So many paths are named in a message. */
const NAMED_MAX = 20;

/**
 * Reads the paths and options that the server will have at its next start: it may last have run with an older
 * configuration. Throws if the data directory has changed.
 */
export async function layoutOf({ settings, dialect, data }: MysqlInstance): Promise<Layout> {
  const places = placesIn(await askPlaces(settings, dialect));
  if (places.data !== data)
    throw new Error(`the configured data directory is no longer ${data}: koi will start over`);
  const options = await optionsOf(settings, dialect);
  return { places, options, scansDirectories: dialect.name === 'MySQL' };
}

/** Throws if something in the data directory, such as a mount point, keeps a copy from replacing the data. */
export function checkReplaceable(layout: Layout): void {
  const { data } = layout.places;
  const { obstacles } = replacementBy(newCopyIn(data), layout);
  if (obstacles.length === 0) return;
  const kinds = "a mount point, another user's directory, or not one of the server's files";
  throw new Error(
    `a copy cannot replace ${obstacles.join(', ')} in ${data}, which is ${kinds}: move it elsewhere`,
  );
}

/**
 * Before a copy replaces a standby that was changed by hand, saves the binary logs with those changes as
 * koi.unreplicated.* in its data directory. Clients may have got a confirmation for the changes, and no other host has
 * them.
 */
export async function saveLocalWrites(instance: MysqlInstance, { places }: Layout, task: Task) {
  if (instance.role?.divergence !== 'by-hand') return;
  const logs = binaryIndexesOf(places).flatMap((index) => filesInIndex(instance, index));
  for (const log of logs.slice(-RECENT_LOGS)) {
    if (!existsSync(log) || !(await hasLocalWrites(instance, log))) continue;
    const saved = instance.inData(
      `koi.unreplicated.${Math.floor(writtenAt(log) / 1_000)}.${basename(log)}`,
    );
    if (existsSync(saved)) continue;
    // A hard link needs no disk space.
    await link(log, saved).catch((error) =>
      hasCode(error, 'EXDEV') ? copyFile(log, saved) : Promise.reject(error),
    );
    task.say(`saving the changes that only this host has in the binary log ${saved}`);
  }
}

function bytesOf(path: string): number {
  const status = lstatSync(path);
  if (!status.isDirectory()) return status.size;
  return namesIn(path).reduce((sum, name) => sum + bytesOf(join(path, name)), 0);
}

/**
 * Removes the old files that the copy replaces, `lastFile` first, and hides foreign tablespaces. Logs what it removes
 * and what it keeps.
 */
async function removeSpare(
  copy: string,
  layout: Layout,
  lastFile: string,
  task: Task,
): Promise<void> {
  const { data } = layout.places;
  const { spare, staying, hidden, logs } = replacementBy(copy, layout);
  const paths = spare.map((name) => join(data, name));
  const all = [...new Set([...paths, ...logs])];
  const size = formatBytes(all.reduce((sum, path) => sum + bytesOf(path), 0));
  const names = all.map((path) => path.replace(`${data}/`, ''));
  if (all.length > 0)
    task.say(`removing ${size} of old data from ${data}: ${listed(names, NAMED_MAX)}`);
  const links = paths.filter((path) => lstatSync(path).isSymbolicLink());
  const kept = [...staying, ...links.map((path) => resolve(data, readlinkSync(path)))];
  if (kept.length > 0)
    task.say(
      `keeping these files in ${data}, because they may still be needed: ${listed(kept, NAMED_MAX)}`,
    );
  await removeTree(join(data, lastFile));
  // The logs may be on another disk.
  for (const log of logs) await removeDurably(log);
  for (const path of paths) await removeTree(path);
  for (const path of hidden.map((name) => join(data, name))) {
    const next = join(dirname(path), `.${basename(path)}.${Date.now()}`);
    task.say(
      `renaming ${path} to ${next}, because MySQL would not start with the tablespaces in it`,
    );
    await rename(path, next);
  }
}

/**
 * Removes the server's old files, and moves the complete copy inside the data directory into their place. Other files
 * stay. A repeated call continues after a crash.
 */
export async function replaceData(layout: Layout, task: Task): Promise<void> {
  const { data } = layout.places;
  // No server starts without the first file of the system tablespace.
  const lastFile = basename(systemFilesIn(layout.options)[0] ?? '');
  await placeCopyAfter(data, lastFile, (copy) => removeSpare(copy, layout, lastFile, task));
}

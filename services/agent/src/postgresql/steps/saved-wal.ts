// Keeps the WAL that an old primary has not archived through a rewind or a copy, which replace all of pg_wal.
import { existsSync, statSync } from 'node:fs';
import { copyFile, link, mkdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { syncPath } from '@koi/lib/base/files';
import { freeBytesIn, removeTree } from '../../io/data-directory.ts';
import type { Task } from '../../io/database.ts';
import { namesIn } from '../../io/owned-files.ts';
import { SEGMENT_NAME } from '../core/wal-names.ts';
import { markFiles } from '../server/archive-marks.ts';
import { readControl } from '../server/control-data.ts';
import { checkWorkNames } from '../server/data-survey.ts';
import type { Instance } from '../server/instance.ts';

const SAVED = 'koi.wal';
const UNFINISHED = 'koi.fetched';

/** Gives a file a second name, or copies it if the WAL has a disk of its own. */
async function duplicate(from: string, to: string): Promise<void> {
  await link(from, to).catch(async (error) => {
    if (!hasCode(error, 'EXDEV')) throw error;
    const unfinished = join(dirname(to), UNFINISHED);
    await copyFile(from, unfinished);
    await syncPath(unfinished);
    await rename(unfinished, to);
  });
}

/** Puts files into another directory, as far as half of its disk's room allows. Resolves with those that are there. */
async function transfer(
  names: readonly string[],
  { from, to }: { readonly from: string; readonly to: string },
  task: Task,
): Promise<readonly string[]> {
  const isSameDisk = statSync(from).dev === statSync(to).dev;
  let room = isSameDisk ? Number.POSITIVE_INFINITY : freeBytesIn(to) / 2;
  for (const name of names.filter((one) => !existsSync(join(to, one)))) {
    task.signal.throwIfAborted();
    room -= statSync(join(from, name)).size;
    if (room < 0) {
      task.say(
        `not enough space in ${to} for the WAL starting at ${name}, which may not have been archived`,
      );
      break;
    }
    await duplicate(join(from, name), join(to, name));
  }
  await syncPath(to);
  return names.filter((name) => existsSync(join(to, name)));
}

/** Links or copies these files from a stopped server's pg_wal to koi.wal, so that they survive a rewind or a copy. */
export async function saveWal(
  instance: Instance,
  names: readonly string[],
  task: Task,
): Promise<void> {
  const [from, to] = [instance.inData('pg_wal'), instance.inData(SAVED)];
  const present = names.filter((name) => existsSync(join(from, name)));
  if (present.length === 0) return;
  await mkdir(to, { recursive: true, mode: statSync(instance.data).mode & 0o750 });
  await transfer(present, { from, to }, task);
  await syncPath(instance.data);
}

/**
 * Moves the WAL files that were saved before a repair back to pg_wal, and marks them as ready for archiving. This comes
 * before each start: a server writes into old files again.
 */
export async function returnSavedWal(instance: Instance, task: Task): Promise<void> {
  const [from, to] = [instance.inData(SAVED), instance.inData('pg_wal')];
  if (!existsSync(from)) return;
  checkWorkNames(instance.data);
  const control = await readControl(instance.places);
  if (control === undefined) return;
  await rm(join(from, UNFINISHED), { force: true });
  // pg_rewind writes the master's copy into the same file, and may be interrupted. The master has that segment then.
  const isWhole = (name: string) =>
    SEGMENT_NAME.test(name)
      ? statSync(join(from, name)).size === control.segmentBytes
      : existsSync(join(to, name));
  const names = namesIn(from).filter(isWhole).toSorted();
  const returned = await transfer(names, { from, to }, task);
  await markFiles(instance, returned, 'ready');
  for (const name of returned) await rm(join(from, name));
  if (returned.length === names.length) await removeTree(from);
  else
    task.say(`keeping the remaining WAL in ${from}: free up space for it, and restart this server`);
  await syncPath(instance.data);
}

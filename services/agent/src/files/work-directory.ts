// R5: rsync destroys nothing, but moves what it removes or overwrites into a backup in the work directory.
import { randomUUID } from 'node:crypto';
import { mkdirSync, renameSync, statSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { WORK_DIRECTORY } from '@koi/lib/services/file-directories';
import { namesIn } from '../io/owned-files.ts';
import { type Shared, SOURCES } from './core/fate.ts';
import type { RawPath } from './core/paths.ts';
import { type OpenDirectory, openDirectory, shown, statusOf } from './open-directory.ts';

/**
 * The directory for rsync's temporary files. By the path of the open directory, a copy would take twice as long. No
 * link leads them astray: rsync does not create this directory, and no other place of root has one of this name.
 */
const UNFINISHED = 'koi-unfinished';

/** The names of the backups that an rsync is writing. */
const inUse = new Set<string>();

/**
 * Opens the work directory, if there is one. Nobody else can enter it, so the paths below it can be trusted. If
 * `chown -R` or the like has changed that, it gets another name, and then counts as anybody's files.
 */
export function openWork(directory: RawPath, top: OpenDirectory): OpenDirectory | undefined {
  const path = `${top.path}/${WORK_DIRECTORY}`;
  if (statusOf(path) === undefined) return undefined;
  const work = openDirectory(`${directory}/${WORK_DIRECTORY}`);
  const status = work && statSync(work.path);
  if (status && status.uid === process.geteuid?.() && (status.mode & 0o077) === 0) return work;
  work?.[Symbol.dispose]();
  renameSync(path, `${path}.${randomUUID()}`);
  return undefined;
}

/** Creates and opens the work directory. */
export function prepareWork(directory: RawPath, top: OpenDirectory): OpenDirectory {
  mkdirSync(`${top.path}/${WORK_DIRECTORY}`, { recursive: true, mode: 0o700 });
  const work = openWork(directory, top);
  if (work !== undefined) return work;
  throw new Error(`${WORK_DIRECTORY} in ${shown(directory)} was changed outside of koi`);
}

/**
 * Returns the options for one run of rsync. The backup is in the open directory, which the application's user can
 * rename. Its name keeps `shared` through a power cut.
 */
export function backupIn({ path }: OpenDirectory, { until, source }: Shared) {
  mkdirSync(`${path}/${UNFINISHED}`, { recursive: true });
  const name = `old.${Math.floor(until)}.${source}-${randomUUID()}`;
  inUse.add(name);
  const options = [
    `--temp-dir=${WORK_DIRECTORY}/${UNFINISHED}`,
    '--backup',
    `--backup-dir=${path}/${name}`,
  ];
  return { options, [Symbol.dispose]: () => void inUse.delete(name) };
}

/** Returns what the name of a finished backup says, or undefined if it is none. */
export function sharedIn(name: string): Shared | undefined {
  const [, until, rest = ''] = /^old\.(\d+)\.([\w-]+)$/.exec(name) ?? [];
  const source = SOURCES.find((one) => rest.startsWith(one)) ?? 'unknown';
  return until === undefined || inUse.has(name)
    ? undefined
    : { source, until: Number(until), isProven: false };
}

/** Deletes rsync's temporary files, and the work directory if nothing else is in it. No rsync may run. */
export async function closeWork(directory: RawPath): Promise<void> {
  using top = openDirectory(directory);
  using work = top && openWork(directory, top);
  if (top === undefined || work === undefined) return;
  await rm(`${work.path}/${UNFINISHED}`, { recursive: true, force: true });
  if (namesIn(work.path).length === 0) await rmdir(`${top.path}/${WORK_DIRECTORY}`);
}

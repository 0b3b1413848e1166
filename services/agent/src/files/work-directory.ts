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
 * The directory for rsync's temporary files. rsync gets it as a relative path, because copying through the path of the
 * open directory would take twice as long. A symbolic link cannot redirect those files: rsync does not create this
 * directory, and root has no other directory with this name.
 */
const UNFINISHED = 'koi-unfinished';

/** The names of the backups that an rsync is writing. */
const inUse = new Set<string>();

/**
 * Opens the work directory, if there is one. Nobody else can enter it, so the paths below it can be trusted. If a
 * command such as `chown -R` has changed that, the directory is renamed, and its files are then treated like any
 * others.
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
 * Returns the options that make one run of rsync keep a backup. The backup's path leads through the open directory,
 * because the application's user could rename that directory. The backup's name records `Shared`, so that this survives
 * a power cut.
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

/**
 * Parses the name of a finished backup. Returns undefined for any other name, and while rsync is still writing the
 * backup.
 */
export function sharedIn(name: string): Shared | undefined {
  const [, until, rest = ''] = /^old\.(\d+)\.([\w-]+)$/.exec(name) ?? [];
  const source = SOURCES.find((one) => rest.startsWith(one)) ?? 'unknown';
  return until === undefined || inUse.has(name)
    ? undefined
    : { source, until: Number(until), isProven: false };
}

/** Deletes rsync's temporary files, and the work directory if nothing else is in it. rsync must not be running. */
export async function closeWork(directory: RawPath): Promise<void> {
  using top = openDirectory(directory);
  using work = top && openWork(directory, top);
  if (top === undefined || work === undefined) return;
  await rm(`${work.path}/${UNFINISHED}`, { recursive: true, force: true });
  if (namesIn(work.path).length === 0) await rmdir(`${top.path}/${WORK_DIRECTORY}`);
}

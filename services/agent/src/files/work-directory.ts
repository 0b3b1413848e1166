// R5: rsync destroys nothing, but moves what it removes or overwrites into a backup in the work directory.
import { randomUUID } from 'node:crypto';
import { mkdirSync, renameSync, statSync } from 'node:fs';
import { WORK_DIRECTORY } from '@koi/lib/services/file-directories';
import { type Shared, SOURCES } from './core/fate.ts';
import type { RawPath } from './core/paths.ts';
import { type OpenDirectory, openDirectory, shown, statusOf } from './open-directory.ts';

/**
 * The directory for rsync's temporary files. By the path of the open directory, a copy would take twice as long. No
 * link leads them astray: rsync does not create this directory, and no other place of root has one of this name.
 */
export const UNFINISHED = 'koi-unfinished';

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
  throw new Error(`somebody has changed ${WORK_DIRECTORY} in ${shown(directory)}`);
}

/**
 * Returns the options for one run of rsync. The backup is in the open directory, which the application's user can
 * rename. Its name keeps `shared` through a power cut.
 */
export function optionsForWork(
  { path }: OpenDirectory,
  { until, source }: Shared,
): readonly string[] {
  mkdirSync(`${path}/${UNFINISHED}`, { recursive: true });
  const backup = `${path}/old.${Math.floor(until)}.${source}-${randomUUID()}`;
  return [`--temp-dir=${WORK_DIRECTORY}/${UNFINISHED}`, '--backup', `--backup-dir=${backup}`];
}

/** Returns what the name of a backup says, or undefined if it is none. */
export function sharedIn(name: string): Shared | undefined {
  const [, until, rest = ''] = /^old\.(\d+)\.([\w-]+)$/.exec(name) ?? [];
  const source = SOURCES.find((one) => rest.startsWith(one)) ?? 'unknown';
  return until === undefined ? undefined : { source, until: Number(until), isProven: false };
}

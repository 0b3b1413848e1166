// The marks in pg_wal/archive_status. The server's archiver goes by them, and so do pgBackRest and WAL-G.
import { existsSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { hasCode } from '@koi/lib/base/caught-error';
import { syncPath } from '@koi/lib/base/files';
import { namesIn } from '../../io/owned-files.ts';
import { signalQuietly } from '../../io/server-processes.ts';
import { SEGMENT_NAME, segmentNumber } from '../core/wal-names.ts';
import type { Instance } from './instance.ts';
import { backgroundProcessOf } from './server-processes.ts';

const MARKS = 'pg_wal/archive_status';

/**
 * Returns the WAL files that are marked as ready for archiving, the oldest first. Names with unusual characters are
 * ignored, as PostgreSQL does.
 */
export function unarchivedFiles(instance: Instance): readonly string[] {
  const names = namesIn(instance.inData(MARKS)).map((name) => /^([\w.]+)\.ready$/.exec(name)?.[1]);
  return names.filter((name) => name !== undefined).toSorted();
}

/** Whether a WAL file is marked as done. */
export function isMarkedDone(instance: Instance, name: string): boolean {
  return existsSync(instance.inData(MARKS, `${name}.done`));
}

/**
 * Marks WAL files in archive_status as `ready` for the archiver, or as `done`. An opposite mark is renamed, and so
 * keeps its age, which shows a hanging archiver.
 */
export async function markFiles(
  instance: Instance,
  names: readonly string[],
  mark: 'ready' | 'done',
): Promise<void> {
  const other = mark === 'ready' ? 'done' : 'ready';
  for (const name of names) {
    const path = instance.inData(MARKS, name);
    await rename(`${path}.${other}`, `${path}.${mark}`).catch(async (error) => {
      if (!hasCode(error, 'ENOENT')) throw error;
      await writeFile(`${path}.${mark}`, '');
    });
  }
  await syncPath(instance.inData(MARKS));
}

/**
 * Marks a standby's unmarked segments before this position as done. Copies, rewinds and forks leave some, and as the
 * primary it would queue them. Its standbys would then take all WAL since for unarchived.
 */
export async function markStraySegments(
  instance: Instance,
  position: bigint,
  segmentBytes: bigint,
): Promise<void> {
  const marks = new Set(namesIn(instance.inData(MARKS)));
  const strays = namesIn(instance.inData('pg_wal'))
    .filter(
      (name) =>
        SEGMENT_NAME.test(name) && segmentNumber(name, segmentBytes) < position / segmentBytes,
    )
    .filter((name) => !marks.has(`${name}.ready`) && !marks.has(`${name}.done`));
  if (strays.length > 0) await markFiles(instance, strays, 'done');
}

/**
 * Removes a WAL file's `.ready` mark, so that the archiver skips it. A primary marks it again before it would remove
 * it.
 */
export async function unmarkFile(instance: Instance, name: string): Promise<void> {
  await rm(instance.inData(MARKS, `${name}.ready`), { force: true });
}

/** Signals the server's archiver, if it runs, to look for ready WAL files now. By itself it does so once a minute. */
export function wakeArchiver({ postmaster }: Instance): void {
  const archiver = postmaster && backgroundProcessOf(postmaster.id, 'archiver');
  if (archiver) signalQuietly(archiver.id, 'SIGUSR1');
}

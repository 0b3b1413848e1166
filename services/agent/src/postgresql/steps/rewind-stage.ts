// pg_rewind removes or overwrites every file in the directory that it gets. So it gets one inside the data directory,
// into which koi moves only the server's own files. All others never leave their place.
import { existsSync, statSync } from 'node:fs';
import { mkdir, rename, rm, rmdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import { realPathOf, removeTree } from '../../io/data-directory.ts';
import { namesIn } from '../../io/owned-files.ts';
import { isStagedForRewind, WORK_NAMES } from '../core/spare-files.ts';

function stageIn(data: string): string {
  return join(data, 'koi.rewind');
}

async function stageData(data: string): Promise<void> {
  const stage = stageIn(data);
  // pg_rewind gives its files the rights that it finds here.
  await mkdir(stage, { mode: statSync(data).mode & 0o750 });
  // pg_rewind follows this link. The WAL may be on another disk.
  await symlink(realPathOf(join(data, 'pg_wal')), join(stage, 'pg_wal'));
  for (const name of namesIn(data).filter(isStagedForRewind))
    await rename(join(data, name), join(stage, name));
}

/**
 * Moves the data back from pg_rewind's staging directory, if that exists, also after a crash. pg_rewind has also copied
 * the primary's other files: this host's files of the same names stay.
 */
export async function unstageData(data: string): Promise<void> {
  const stage = stageIn(data);
  if (!existsSync(stage)) return;
  for (const name of namesIn(stage).filter((one) => one !== 'pg_wal')) {
    const isTaken = namesIn(data).includes(name) || WORK_NAMES.some((one) => one === name);
    if (isTaken) await removeTree(join(stage, name));
    else await rename(join(stage, name), join(data, name));
  }
  await rm(join(stage, 'pg_wal'), { force: true });
  await rmdir(stage);
  await syncPath(data);
}

/**
 * Moves the server's own files into a staging directory for pg_rewind, runs `work` with its path, and moves them back,
 * also after a failure. The data must be marked as broken.
 */
export async function withStagedData<Value>(
  data: string,
  work: (stage: string) => Promise<Value>,
): Promise<Value> {
  try {
    await stageData(data);
    return await work(stageIn(data));
  } finally {
    await unstageData(data);
  }
}

// Finds unlogged tables and sequences by their files, so that the agent needs no connection to a user's database.
import { opendir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { namesIn } from '../../io/owned-files.ts';

/** Only an unlogged relation has this fork. It is the empty state that a standby has of it. */
const INIT_FORK = /^\d+_init$/;

/** A file system may count in whole seconds, so a later change within this time can leave the same date. */
const DATE_STEP_MAX: Duration = 2_000;

/** By directory: its date of change when it last had no such fork. Each new file changes that date. */
let withoutFork: ReadonlyMap<string, number> = new Map();

/**
 * Whether a database's directory has an init fork. An unchanged one is not searched again. Notes in `cleared` if it has
 * none.
 */
async function hasInitFork(directory: string, cleared: Map<string, number>): Promise<boolean> {
  try {
    const start = Date.now();
    const { ctimeMs } = await stat(directory);
    if (withoutFork.get(directory) !== ctimeMs) {
      for await (const { name } of await opendir(directory, { bufferSize: 1_024 }))
        if (INIT_FORK.test(name)) return true;
    }
    if (start - ctimeMs > DATE_STEP_MAX) cleared.set(directory, ctimeMs);
  } catch (error) {
    // The database has just been dropped.
    if (!hasCode(error, 'ENOENT')) throw error;
  }
  return false;
}

/**
 * Returns the OIDs of the databases that have unlogged tables or sequences, judging by their files. In tablespaces only
 * the directories of this major version count.
 */
export async function databasesWithUnlogged(
  data: string,
  version: number,
): Promise<readonly string[]> {
  const spaces = namesIn(join(data, 'pg_tblspc')).flatMap((link) => {
    const space = join(data, 'pg_tblspc', link);
    const own = namesIn(space).filter((name) => name.startsWith(`PG_${version}_`));
    return own.map((name) => join(space, name));
  });
  const found = new Set<string>();
  const cleared = new Map<string, number>();
  for (const space of [join(data, 'base'), ...spaces]) {
    for (const database of namesIn(space).filter((name) => /^\d+$/.test(name)))
      if (await hasInitFork(join(space, database), cleared)) found.add(database);
  }
  withoutFork = cleared;
  return [...found];
}

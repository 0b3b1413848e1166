// Finds unlogged tables and sequences by their files, so that the agent needs no connection to a user's database.
import { opendir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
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

/** Returns the directories of all databases. In tablespaces only those of this major version count. */
export function databaseDirectories(data: string, version: number): readonly string[] {
  const spaces = namesIn(join(data, 'pg_tblspc')).flatMap((link) => {
    const space = join(data, 'pg_tblspc', link);
    const own = namesIn(space).filter((name) => name.startsWith(`PG_${version}_`));
    return own.map((name) => join(space, name));
  });
  return [join(data, 'base'), ...spaces].flatMap((space) =>
    namesIn(space)
      .filter((name) => /^\d+$/.test(name))
      .map((name) => join(space, name)),
  );
}

/** Returns the names in a database's directory that a recovery deletes: all forks of unlogged relations but `init`. */
export function unloggedAmong(names: readonly string[]): readonly string[] {
  const all = new Set(names);
  return names.filter((name) => all.has(`${/^(\d+)(_fsm|_vm)?(\.\d+)?$/.exec(name)?.[1]}_init`));
}

/** Returns the OIDs of the databases that have unlogged tables or sequences, judging by their files. */
export async function databasesWithUnlogged(
  data: string,
  version: number,
): Promise<readonly string[]> {
  const found = new Set<string>();
  const cleared = new Map<string, number>();
  for (const directory of databaseDirectories(data, version))
    if (await hasInitFork(directory, cleared)) found.add(basename(directory));
  withoutFork = cleared;
  return [...found];
}

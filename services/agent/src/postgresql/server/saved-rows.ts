// Saves the rows of unlogged tables while a cleanly stopped primary runs as a standby. A recovery deletes their files,
// so koi gives each file a second name first, which needs neither time nor space. A note says where the WAL ended
// then. The rows fit the other data only as long as it still ends there.
import { existsSync } from 'node:fs';
import { link, mkdir, rm } from 'node:fs/promises';
import { endianness } from 'node:os';
import { dirname, join } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import { type Position, positionText } from '../../core/facts/position.ts';
import { namesIn, rareTextOf, removeDurably, textOf, writeSynced } from '../../io/owned-files.ts';
import { withUnloggedCounter } from '../core/control-file.ts';
import { type Control, readControl } from './control-data.ts';
import type { Places } from './places.ts';
import { databaseDirectories, unloggedAmong } from './unlogged-files.ts';

/**
 * The name of the note in `global`, and of the directory with the second names in each database's directory. Backups
 * and pg_rewind leave out what starts like this.
 */
const NAME = 'pgsql_tmp.koi';

type Data = Pick<Places, 'data' | 'version' | 'bin'>;

/** What koi notes about saved rows. */
export interface SavedRows {
  /** The end of the WAL to which the rows belong. */
  readonly end: Position;
  /** The `unloggedCounter` that their indexes need. */
  readonly counter: bigint;
}

function noteIn({ data }: Data): string {
  return join(data, 'global', NAME);
}

/** Whether there are saved rows, or remains of them. */
export function hasSavedFiles(places: Data): boolean {
  return existsSync(noteIn(places));
}

/** Returns the note about the saved rows, if they are complete and belong to a WAL that ends at `end`. */
export function savedRowsAt(places: Data, end: Position | undefined): SavedRows | undefined {
  const [, position, counter] = /^(\S+) (\d+)\n$/.exec(rareTextOf(noteIn(places)) ?? '') ?? [];
  if (end === undefined || counter === undefined) return undefined;
  return position === positionText(end) ? { end, counter: BigInt(counter) } : undefined;
}

/** Writes the note. Without `saved`, it only says that there may be files to remove. */
export async function noteSavedRows(places: Data, saved?: SavedRows): Promise<void> {
  await writeSynced(noteIn(places), saved ? `${positionText(saved.end)} ${saved.counter}\n` : '');
  await syncPath(dirname(noteIn(places)));
}

async function removeSecondNames(places: Data): Promise<void> {
  await noteSavedRows(places);
  for (const directory of databaseDirectories(places.data, places.version))
    await rm(join(directory, NAME), { recursive: true, force: true });
}

/** Removes the saved rows. Files that have their first name again stay under that. */
export async function dropSavedRows(places: Data): Promise<void> {
  await removeSecondNames(places);
  await removeDurably(noteIn(places));
}

/** Saves the rows of a cleanly stopped primary, in place of any earlier ones. */
export async function saveRows(places: Data, saved: SavedRows): Promise<void> {
  await removeSecondNames(places);
  const found = databaseDirectories(places.data, places.version)
    .map((directory) => ({ directory, names: unloggedAmong(namesIn(directory)) }))
    .filter(({ names }) => names.length > 0);
  // After a major upgrade, a standby's data look like a primary's, but have only the init forks.
  if (found.length === 0) return await dropSavedRows(places);
  for (const { directory, names } of found) {
    await mkdir(join(directory, NAME), { mode: 0o750 });
    for (const name of names) await link(join(directory, name), join(directory, NAME, name));
    await syncPath(join(directory, NAME));
    await syncPath(directory);
  }
  await noteSavedRows(places, saved);
}

async function raiseCounter(places: Data, control: Control, wanted: bigint): Promise<void> {
  if (control.unloggedCounter >= wanted) return;
  const file = join(places.data, 'global/pg_control');
  const before = Buffer.from(textOf(file, 'latin1') ?? '', 'latin1');
  const after = withUnloggedCounter(before, control.unloggedCounter, wanted, endianness() === 'LE');
  if (after === undefined) throw new Error(`${file} has a layout that koi does not know`);
  // In place, as the server writes it.
  const write = (bytes: Uint8Array) =>
    writeSynced(file, Buffer.from(bytes).toString('latin1'), 'r+');
  await write(after);
  if ((await readControl(places))?.unloggedCounter === wanted) return;
  await write(before);
  throw new Error(`pg_controldata does not confirm koi's change of ${file}`);
}

/**
 * Puts the saved rows in place of the empty tables of a cleanly stopped primary. They stay saved until all are back, so
 * an interruption loses none.
 */
export async function restoreRows(places: Data, control: Control, saved: SavedRows): Promise<void> {
  await raiseCounter(places, control, saved.counter);
  for (const directory of databaseDirectories(places.data, places.version)) {
    const names = namesIn(join(directory, NAME));
    for (const name of names) {
      await rm(join(directory, name), { force: true });
      await link(join(directory, NAME, name), join(directory, name));
    }
    if (names.length > 0) await syncPath(directory);
  }
  await dropSavedRows(places);
}

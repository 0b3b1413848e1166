// Keeps the rows of unlogged tables if a primary stops cleanly, and its host is the next master too. The server starts
// as a standby, is elected and gets a new timeline like any other, so no rule of the protocol has an exception for it.
import { rm, writeFile } from 'node:fs/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import { howToAccept } from '../../core/rules/accepted-losses.ts';
import type { Task } from '../../io/database.ts';
import { outputOf } from '../../io/programs.ts';
import { type Control, readControl } from '../server/control-data.ts';
import type { Instance } from '../server/instance.ts';
import {
  dropSavedRows,
  hasSavedFiles,
  noteSavedRows,
  restoreRows,
  type SavedRows,
  savedRowsAt,
  saveRows,
} from '../server/saved-rows.ts';
import { serverVariables } from '../server/server-variables.ts';
import { databasesWithUnlogged } from '../server/unlogged-files.ts';
import { durableEndOf } from '../server/wal-end.ts';

/** With these settings, a recovery ends where the WAL of the present timeline does. */
export const OWN_WAL_ONLY = [
  ['restore_command', 'false'],
  ['recovery_target_timeline', 'current'],
  // In single-user mode, newer versions fail when they prepare for a standby's queries.
  ['hot_standby', 'off'],
] as const;

function mayLose({ settings }: Instance): boolean {
  return settings.mayLose.includes('unlogged-tables');
}

function failureOf(error: unknown): Error {
  const cause = `koi cannot keep the rows of the unlogged tables: ${messageOf(error)}`;
  return new Error(`${cause}. Correct that, ${howToAccept('unlogged-tables')}`);
}

/** Returns the saved rows, if no WAL has been written or received since they were saved. */
async function usableRows(instance: Instance): Promise<SavedRows | undefined> {
  const { places } = instance;
  const control = hasSavedFiles(places) ? await readControl(places) : undefined;
  return control && savedRowsAt(places, await durableEndOf(instance, control));
}

/** Returns the rows that a promotion has to put back. If their loss is accepted, koi tries that only once. */
export async function rowsForPromotion(instance: Instance): Promise<SavedRows | undefined> {
  const isGivenUp = mayLose(instance) && instance.run.has('rows-failed');
  return isGivenUp ? undefined : await usableRows(instance);
}

async function saveAfterShutdown(instance: Instance, control: Control, task: Task): Promise<void> {
  const { places, invocation } = instance;
  // After a switchover, commits may wait for this start.
  if (invocation.master !== undefined && mayLose(instance)) return;
  // An interrupted promotion may have put only some of them back.
  if (await usableRows(instance)) return;
  if ((await databasesWithUnlogged(places.data, places.version)).length === 0) return;
  const end = await durableEndOf(instance, control);
  if (end === undefined) throw new Error('the WAL of the last checkpoint is missing');
  await saveRows(places, { end, counter: control.unloggedCounter });
  task.say('keeping the rows of the unlogged tables, in case this host is the next master');
}

/**
 * Saves the rows of unlogged tables if the data are those of a cleanly stopped primary. Call it before a recovery. If
 * it fails, it rejects, unless the loss of the rows is accepted.
 */
export async function saveUnloggedRows(instance: Instance, task: Task): Promise<void> {
  const { places } = instance;
  const control = await readControl(places);
  if (!control?.wasPrimary) return;
  // After a crash they are inconsistent, even if the WAL is no longer than it was.
  if (!control.isShutDown) return hasSavedFiles(places) ? await dropSavedRows(places) : undefined;
  await saveAfterShutdown(instance, control, task).catch((error) => {
    if (!mayLose(instance)) throw failureOf(error);
    task.say(`the unlogged tables lose their rows: ${messageOf(error)}`);
  });
}

/**
 * Ends the recovery of a stopped standby, and puts the saved rows back. It leaves a cleanly stopped primary on a new
 * timeline. The server runs in single-user mode for that, so no client sees the tables while they are empty.
 * `serverArguments` must include `OWN_WAL_ONLY`.
 */
export async function promoteWithRows(
  instance: Instance,
  saved: SavedRows,
  serverArguments: readonly string[],
  task: Task,
): Promise<void> {
  const { places, run } = instance;
  try {
    // Single-user mode refuses to be a standby, but restores a backup in the same way.
    await writeFile(instance.inData('recovery.signal'), '');
    await rm(instance.inData('standby.signal'), { force: true });
    const words = ['--single', ...serverArguments, 'template1'];
    await outputOf(instance.program('postgres'), words, { environment: serverVariables(instance) });
    const control = await readControl(places);
    const end = control?.isShutDown ? await durableEndOf(instance, control) : undefined;
    if (control === undefined || end === undefined)
      throw new Error('the server has not stopped cleanly');
    await noteSavedRows(places, { ...saved, end });
    await restoreRows(places, control, saved);
  } catch (error) {
    run.write('rows-failed');
    throw failureOf(error);
  }
  run.remove('rows-failed');
  task.say('the unlogged tables have their rows from before the shutdown');
}

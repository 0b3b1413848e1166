// Runs the host's archive_command and restore_command as the server would.
import { rm } from 'node:fs/promises';
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { textOf } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { now, unlessAborted } from '../../io/waiting.ts';
import { type Configuration, fileValue, runningValue } from '../core/configuration-facts.ts';
import { commandFor, historyName, SKIPPED_HISTORY } from '../core/wal-names.ts';
import type { Instance } from '../server/instance.ts';
import { askSetting } from '../server/places.ts';
import { serverVariables } from '../server/server-variables.ts';
import { digestOfRecords } from '../server/switched-segment.ts';
import { valueAfterReload } from './configure.ts';

/**
 * The timeouts of archive_command. A kill may cut a file short, so it is only for a command that hangs. The second is
 * shorter, since a host under repair is no standby meanwhile.
 */
const COMMAND_MAX: Duration = 600_000;
const COMMAND_MAX_IN_REPAIR: Duration = 60_000;

/** A promotion waits no longer for an archive that hangs. */
const TIMELINE_SEARCH_MAX: Duration = 1_000;

const COMPARISON_MAX: Duration = 20_000;

/**
 * Returns the archive_command for koi to run, which may be empty. Undefined unless archive_mode is `mode`. With
 * `always`, a standby archives by itself.
 */
export async function archiveCommand(
  { places, run }: Instance,
  mode = 'on',
): Promise<string | undefined> {
  const ask = async (name: string) => {
    const file = run.pathOf('postgresql.conf');
    const { succeeded, out, errors } = await askSetting(places.bin, name, places.data, file);
    if (!succeeded) throw new Error(`cannot read ${name}: ${errors}`);
    return out;
  };
  return (await ask('archive_mode')) === mode ? await ask('archive_command') : undefined;
}

/**
 * Runs the archive command for one WAL file, and resolves with whether it has succeeded. An abort leaves the command
 * running, since many commands never replace a truncated file in the archive.
 */
export async function archiveFile(
  instance: Instance,
  command: string,
  name: string,
  { signal }: Pick<Task, 'signal'>,
): Promise<boolean> {
  await unlessAborted(instance.lastArchiving, signal);
  signal.throwIfAborted();
  const words = ['-c', commandFor(command, name, `pg_wal/${name}`)];
  const limit = instance.repair.state === undefined ? COMMAND_MAX : COMMAND_MAX_IN_REPAIR;
  const running = runProgram('/bin/sh', words, {
    directory: instance.data,
    environment: serverVariables(instance),
    limit,
  });
  instance.lastArchiving = running.then(({ succeeded }) => (succeeded ? name : undefined));
  const { succeeded } = await unlessAborted(running, signal);
  return succeeded;
}

/** Runs `use` with the path of a file from the archive. Resolves with undefined if the command does not bring it. */
async function withFetched<Value>(
  instance: Instance,
  { command, name, limit }: { command: string; name: string; limit: Duration },
  { signal }: Pick<Task, 'signal'>,
  use: (path: string) => Value | Promise<Value>,
): Promise<Value | undefined> {
  // A promotion may fetch a history file while a job compares a segment.
  const target = name.endsWith('.history') ? 'pg_wal/koi.fetched' : 'pg_wal/koi.compared';
  const words = ['-c', commandFor(command, name, target)];
  try {
    const { succeeded } = await runProgram('/bin/sh', words, {
      directory: instance.data,
      environment: serverVariables(instance),
      limit,
      signal,
    });
    return succeeded ? await use(instance.inData(target)) : undefined;
  } finally {
    await rm(instance.inData(target), { force: true });
  }
}

/**
 * Returns a command that fetches a file from the archive, or an empty text: restore_command, or a copy from the place
 * to which the command `archiving` copies, as the example in PostgreSQL's manual does.
 */
async function fetchCommand(instance: Instance, archiving: string): Promise<string> {
  const [, place] = /(?:^|&& *)cp +"?%p"? +"?(\/[\w./-]+%f)"? *$/.exec(archiving) ?? [];
  return place ? `cp ${place} %p` : ((await valueAfterReload(instance, 'restore_command')) ?? '');
}

/** Whether koi can fetch this WAL file from the archive. */
export async function isRestorable(instance: Instance, name: string, task: Task): Promise<boolean> {
  const command = await fetchCommand(instance, (await archiveCommand(instance)) ?? '');
  if (!command) return false;
  const fetch = { command, name, limit: COMPARISON_MAX };
  return (await withFetched(instance, fetch, task, () => true)) ?? false;
}

/**
 * Whether the archive has a file that serves a restore as well as this one in pg_wal: one of the same name and with
 * the same records. Undefined if koi has no way to read the archive.
 */
export async function equalsArchived(
  instance: Instance,
  archiving: string,
  name: string,
  task: Pick<Task, 'signal'>,
): Promise<boolean | undefined> {
  const command = await fetchCommand(instance, archiving);
  if (!command) return undefined;
  const own = instance.inData('pg_wal', name);
  // The history file of a skipped number only lets a restore look further. Any other one does that too.
  const isPlaceholder = name.endsWith('.history') && textOf(own) === SKIPPED_HISTORY;
  const compare = async (path: string) =>
    isPlaceholder || (await digestOfRecords(path, name)) === (await digestOfRecords(own, name));
  const fetch = { command, name, limit: COMPARISON_MAX };
  return (await withFetched(instance, fetch, task, compare)) ?? false;
}

/**
 * Returns whether the server archives WAL, and its restore_command. Without `configuration`, reads the server's files.
 */
export async function archiveSettingsOf(
  instance: Instance,
  configuration: Configuration | undefined,
): Promise<{ readonly archives: boolean; readonly restoreCommand: string }> {
  const [mode = 'off', restoreCommand = ''] = configuration
    ? [runningValue(configuration, 'archive_mode'), fileValue(configuration, 'restore_command')]
    : await Promise.all(
        ['archive_mode', 'restore_command'].map((name) => valueAfterReload(instance, name)),
      );
  return { archives: mode !== 'off', restoreCommand };
}

/**
 * Fetches with the restore command the history files of the timelines that follow `after`, up to the first missing one
 * and for at most a second. Returns their texts by timeline. PostgreSQL would not take these numbers either.
 */
export async function archivedTimelines(
  instance: Instance,
  command: string,
  after: number,
  task: Task,
): Promise<ReadonlyMap<number, string>> {
  const found = new Map<number, string>();
  const deadline = now() + TIMELINE_SEARCH_MAX;
  for (let timeline = after + 1; command && now() < deadline; timeline += 1) {
    const fetch = { command, name: historyName(timeline), limit: deadline - now() };
    const history = await withFetched(instance, fetch, task, textOf);
    if (history === undefined) break;
    found.set(timeline, history);
  }
  return found;
}

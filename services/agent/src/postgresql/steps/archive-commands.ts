// Runs the host's archive_command and restore_command as the server would.
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { rm } from 'node:fs/promises';
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { textOf } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { now, unlessAborted } from '../../io/waiting.ts';
import { type Configuration, fileValue, runningValue } from '../core/configuration-facts.ts';
import { commandFor, historyName } from '../core/wal-names.ts';
import type { Instance } from '../server/instance.ts';
import { askSetting } from '../server/places.ts';
import { serverVariables } from '../server/server-variables.ts';
import { valueAfterReload } from './configure.ts';

/** A kill may cut a file short, so it is only for a command that hangs. A host under repair is no standby meanwhile. */
const commandMax: Duration = 600_000;
const commandMaxInRepair: Duration = 60_000;

/** A promotion waits no longer for an archive that hangs. */
const timelineSearchMax: Duration = 1_000;

const comparisonMax: Duration = 20_000;

/** The command that koi may run; undefined if the server archives nothing, or also as a standby. */
export async function archiveCommand({ places, run }: Instance): Promise<string | undefined> {
  const ask = async (name: string) => {
    const file = run.pathOf('postgresql.conf');
    const { succeeded, out, errors } = await askSetting(places.bin, name, places.data, file);
    if (!succeeded) throw new Error(`cannot read ${name}: ${errors}`);
    return out;
  };
  return (await ask('archive_mode')) === 'on' ? await ask('archive_command') : undefined;
}

/** Resolves with whether the command has stored the file. It may outlive the job: many never replace a cut file. */
export async function archiveFile(
  instance: Instance,
  command: string,
  name: string,
  { signal }: Pick<Task, 'signal'>,
): Promise<boolean> {
  await unlessAborted(instance.lastArchiving, signal);
  signal.throwIfAborted();
  const words = ['-c', commandFor(command, name, `pg_wal/${name}`)];
  const limit = instance.repair.state === undefined ? commandMax : commandMaxInRepair;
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

/** Whether restore_command brings this file. */
export async function isRestorable(instance: Instance, name: string, task: Task): Promise<boolean> {
  const command = await valueAfterReload(instance, 'restore_command');
  if (!command) return false;
  const fetch = { command, name, limit: comparisonMax };
  return (await withFetched(instance, fetch, task, () => true)) ?? false;
}

async function digestOf(file: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const bytes of createReadStream(file)) hash.update(bytes);
  return hash.digest('hex');
}

/**
 * Whether the archive has an equal file. Undefined if koi has no way to read it: neither by restore_command, nor at
 * the place to which `archiving` copies it, as the example in PostgreSQL's manual does.
 */
export async function equalsArchived(
  instance: Instance,
  archiving: string,
  name: string,
  task: Pick<Task, 'signal'>,
): Promise<boolean | undefined> {
  const [, place] = /(?:^|&& *)cp +"?%p"? +"?(\/[\w./-]+%f)"? *$/.exec(archiving) ?? [];
  const command = place ? `cp ${place} %p` : await valueAfterReload(instance, 'restore_command');
  if (!command) return undefined;
  const compare = async (path: string) =>
    (await digestOf(path)) === (await digestOf(instance.inData('pg_wal', name)));
  const fetch = { command, name, limit: comparisonMax };
  return (await withFetched(instance, fetch, task, compare)) ?? false;
}

/** Whether the server archives, and its restore_command. Without a session, its files tell them. */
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

/** The archive's history files of the timelines after this one. PostgreSQL would not take these numbers either. */
export async function archivedTimelines(
  instance: Instance,
  command: string,
  after: number,
  task: Task,
): Promise<ReadonlyMap<number, string>> {
  const found = new Map<number, string>();
  const deadline = now() + timelineSearchMax;
  for (let timeline = after + 1; command && now() < deadline; timeline += 1) {
    const fetch = { command, name: historyName(timeline), limit: deadline - now() };
    const history = await withFetched(instance, fetch, task, textOf);
    if (history === undefined) break;
    found.set(timeline, history);
  }
  return found;
}

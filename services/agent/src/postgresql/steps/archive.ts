// The WAL that the archive lacks after a change of the primary. PostgreSQL archives only what a primary has written
// itself, and only while it is one. A restore could not pass the gap.
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { namesIn, textOf } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { becomesTrue, NoAnswer, now, pause, unlessAborted, within } from '../../io/waiting.ts';
import { cutFileRemedy } from '../core/checks.ts';
import { type Configuration, fileValue, runningValue } from '../core/configuration-facts.ts';
import { settingLines } from '../core/server-settings.ts';
import { commandFor, historyName, SEGMENT_NAME, segmentsBefore } from '../core/wal-names.ts';
import { autoSetting } from '../server/auto-settings.ts';
import type { Instance } from '../server/instance.ts';
import { askSetting } from '../server/places.ts';
import { signalServer } from '../server/postmaster.ts';
import { forkOf } from '../server/wal-end.ts';
import { valueAfterReload, walMax } from './configure.ts';

/** A kill may cut a file short, so it is only for a command that hangs. A host under repair is no standby meanwhile. */
const commandMax: Duration = 600_000;
const commandMaxInRepair: Duration = 60_000;

const retryAfter: Duration = 5_000;

/** A shutdown of the host begins no file after this time. */
const stopWaitMax: Duration = 10_000;

/** A promotion waits no longer for an archive that hangs. */
const timelineSearchMax: Duration = 1_000;

export const GAP = 'the archive has a gap now, so take a new base backup';

/** The files that this server has not archived, the oldest first. PostgreSQL archives no other names either. */
export function unarchivedFiles(instance: Instance): readonly string[] {
  const names = namesIn(instance.inData('pg_wal/archive_status')).map(
    (name) => /^([\w.]+)\.ready$/.exec(name)?.[1],
  );
  return names.filter((name) => name !== undefined).toSorted();
}

/** The command that koi may run; undefined if the server archives nothing, or also as a standby. */
async function archiveCommand({ places, run }: Instance): Promise<string | undefined> {
  const ask = async (name: string) => {
    const file = run.pathOf('postgresql.conf');
    const { succeeded, out, errors } = await askSetting(places.bin, name, places.data, file);
    if (!succeeded) throw new Error(`cannot read ${name}: ${errors}`);
    return out;
  };
  return (await ask('archive_mode')) === 'on' ? await ask('archive_command') : undefined;
}

/** The command may finish after the job has ended: many never replace an incomplete file in the archive. */
async function archiveFile(
  instance: Instance,
  command: string,
  name: string,
  { signal }: Pick<Task, 'signal'>,
): Promise<boolean> {
  await unlessAborted(instance.lastArchiving, signal);
  signal.throwIfAborted();
  const words = ['-c', commandFor(command, name, `pg_wal/${name}`)];
  const limit = instance.repair.state === undefined ? commandMax : commandMaxInRepair;
  const running = runProgram('sh', words, { directory: instance.data, limit });
  instance.lastArchiving = running.then(({ succeeded }) => (succeeded ? name : undefined));
  const { succeeded } = await unlessAborted(running, signal);
  instance.refusedFile = succeeded ? undefined : name;
  return succeeded;
}

/** Archives what an old primary has left. Resolves with the file for which that fails, if any. */
export async function archiveRest(
  instance: Instance,
  task: Pick<Task, 'signal' | 'say'>,
  names = unarchivedFiles(instance),
): Promise<string | undefined> {
  const command = names.length === 0 ? undefined : await archiveCommand(instance);
  if (command === '')
    task.say(
      'there is no archive_command: koi cannot archive the remaining WAL of the old primary',
    );
  if (!command) return undefined;
  for (const name of names) {
    // After a switchover back, the server's own archiver continues.
    if (instance.postmaster && !existsSync(instance.inData('standby.signal'))) break;
    if (existsSync(instance.inData('pg_wal', name))) {
      if (!(await archiveFile(instance, command, name, task))) return name;
      task.say(`has archived ${name} of the old primary`);
    } else {
      task.say(
        `${name} was removed before this host has archived it: unless another host has done so, ${GAP}`,
      );
    }
    const status = instance.inData('pg_wal/archive_status', name);
    await rename(`${status}.ready`, `${status}.done`).catch((error) => {
      // That archiver was faster.
      if (!hasCode(error, 'ENOENT')) throw error;
    });
  }
  return undefined;
}

/** The same before the service stops. This host may never come back, and after a switchover nobody else does it. */
export async function archiveAtStop(
  instance: Instance,
  timeLeft: Duration,
  task: Task,
): Promise<void> {
  const deadline = now() + timeLeft;
  const limit = AbortSignal.timeout(Math.max(0, Math.floor(Math.min(timeLeft / 2, stopWaitMax))));
  const signal = AbortSignal.any([task.signal, limit]);
  await archiveRest(instance, { signal, say: (text) => task.say(text) }).catch((error) => {
    task.signal.throwIfAborted();
    // The server is down, so the stop has succeeded.
    if (error !== limit.reason) task.say(messageOf(error));
  });
  // The host may be switched off next.
  const stored = await within(
    Math.max(0, deadline - now()),
    unlessAborted(instance.lastArchiving, task.signal),
  ).catch((error) => {
    if (!(error instanceof NoAnswer)) throw error;
    task.say('archive_command has not ended: its file in the archive may stay incomplete');
  });
  const left = unarchivedFiles(instance).find((name) => name !== stored);
  if (left !== undefined)
    task.say(
      `the archive lacks ${left} until this host runs again. If it never does, take a new base backup`,
    );
}

/** A standby removes old WAL, also in its shutdown, and even if the archive lacks it. */
export function keepUnarchivedWal(instance: Instance, keeps: boolean): void {
  const lines = keeps ? settingLines(new Map([['wal_keep_size', walMax(instance.data)]])) : '';
  instance.run.write('archive.conf', lines);
  signalServer(instance.data, 'SIGHUP');
}

/** Archives the rest while the server runs as a standby. If this is interrupted, the server still keeps that WAL. */
export async function archiveAsStandby(instance: Instance, task: Task): Promise<void> {
  keepUnarchivedWal(instance, true);
  if (autoSetting(instance.data, 'wal_keep_size') !== undefined)
    task.say(
      'warning: the server may remove WAL that the archive lacks, since koi cannot raise a value of ALTER SYSTEM. ' +
        'Put the value into postgresql.conf, type ALTER SYSTEM RESET wal_keep_size here, and reload',
    );
  // The server removes the mark of a file together with it. So only this list shows a gap.
  let names = unarchivedFiles(instance);
  // A primary archives by itself.
  for (let told: string | undefined; existsSync(instance.inData('standby.signal')); ) {
    const failed = await archiveRest(instance, task, names);
    if (failed === undefined) return;
    names = names.slice(names.indexOf(failed));
    if (failed !== told)
      task.say(
        `archive_command fails for ${failed} of the old primary: koi repeats it every 5 s. ${cutFileRemedy(failed)}`,
      );
    told = failed;
    await pause(retryAfter, task.signal);
  }
}

interface OwnWal {
  readonly timeline: number;
  readonly segmentBytes: number;
}

/** The segments before this primary's timeline that its predecessor may not have archived. */
function inheritedSegments(
  instance: Instance,
  { timeline, segmentBytes }: OwnWal,
): readonly string[] {
  const fork = forkOf(instance, timeline);
  const oldest = namesIn(instance.inData('pg_wal'))
    .filter((name) => SEGMENT_NAME.test(name))
    .toSorted()[0];
  const first = instance.run.flags.inherited || oldest;
  return fork && segmentBytes && first ? segmentsBefore(fork, first, BigInt(segmentBytes)) : [];
}

/** After a failover: archives what the dead primary may have left, since it may never come back. */
export async function archiveInherited(instance: Instance, wal: OwnWal, task: Task): Promise<void> {
  const names = inheritedSegments(instance, wal);
  const command = names.length === 0 ? undefined : await archiveCommand(instance);
  const missing: string[] = [];
  if (command !== undefined) {
    // The server archives its history file first. Until it has, the archive may be out of reach.
    // A standby never will, and has its own WAL to archive next.
    const isReached = () =>
      !unarchivedFiles(instance).includes(historyName(wal.timeline)) ||
      existsSync(instance.inData('standby.signal'));
    await becomesTrue(isReached, {
      limit: Number.POSITIVE_INFINITY,
      signal: task.signal,
      every: 500,
    });
    for (const name of names) {
      const canTry = command !== '' && existsSync(instance.inData('pg_wal', name));
      if (!canTry || !(await archiveFile(instance, command, name, task))) missing.push(name);
    }
    const some =
      missing.length === 1 ? missing[0] : `${missing.length} files from ${missing[0]} on`;
    task.say(
      missing.length === 0
        ? `has archived the last WAL of the old primary, from ${names[0]} on`
        : `cannot archive ${some} for the old primary. Unless that has done so itself, ${GAP}`,
    );
  }
  instance.run.setFlags({ inherited: undefined });
  if (command) await repeatInherited(instance, command, missing, task);
}

/** The dead primary may have left a part of such a file in the archive. The check `archives` names it meanwhile. */
async function repeatInherited(
  instance: Instance,
  command: string,
  names: readonly string[],
  task: Task,
): Promise<void> {
  const isPossible = (name: string) =>
    existsSync(instance.inData('pg_wal', name)) && !existsSync(instance.inData('standby.signal'));
  const left = new Set(names.filter(isPossible));
  if (left.size > 0) task.say(cutFileRemedy([...left].join(' or ')));
  while (left.size > 0) {
    // A command may also refuse the whole files before the cut one.
    instance.refusedFile = [...left].at(-1);
    await pause(retryAfter, task.signal);
    for (const name of left)
      if (!isPossible(name) || (await archiveFile(instance, command, name, task)))
        left.delete(name);
  }
}

/** Without a session, the server's files tell them. */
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
  { signal }: Task,
): Promise<ReadonlyMap<number, string>> {
  const found = new Map<number, string>();
  const deadline = now() + timelineSearchMax;
  const target = 'pg_wal/koi.fetched';
  for (let timeline = after + 1; command && now() < deadline; timeline += 1) {
    const words = ['-c', commandFor(command, historyName(timeline), target)];
    const { succeeded } = await runProgram('sh', words, {
      directory: instance.data,
      limit: deadline - now(),
      signal,
    });
    const history = succeeded ? textOf(instance.inData(target)) : undefined;
    await rm(instance.inData(target), { force: true });
    if (history === undefined) break;
    found.set(timeline, history);
  }
  return found;
}

// Archives the WAL that this host has left as the primary. A standby and a stopped server have no archiver for that.
import { existsSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { NoAnswer, now, pause, unlessAborted, within } from '../../io/waiting.ts';
import { isPartial } from '../core/archive-backlog.ts';
import { settingLines } from '../core/server-settings.ts';
import { SEGMENT_NAME } from '../core/wal-names.ts';
import { markFiles, unarchivedFiles, unmarkFile } from '../server/archive-marks.ts';
import { autoSetting } from '../server/auto-settings.ts';
import type { Instance } from '../server/instance.ts';
import { signalServer } from '../server/postmaster.ts';
import { archiveCommand, archiveFile, equalsArchived } from './archive-commands.ts';
import { walMax } from './configure.ts';

const RETRY_AFTER: Duration = 5_000;

/** When the service stops, koi starts to archive no further file after this time. */
const STOP_WAIT_MAX: Duration = 10_000;

/**
 * Runs archive_command for the WAL files that this host has left unarchived as the primary, and marks them as done.
 * Stops at the first failure, and resolves with that file's name. Otherwise resolves with undefined, also if there is
 * no command to run.
 */
export async function archiveRest(
  instance: Instance,
  task: Pick<Task, 'signal' | 'say'>,
  names = unarchivedFiles(instance),
): Promise<string | undefined> {
  const command = names.length === 0 ? undefined : await archiveCommand(instance);
  if (command === '')
    task.say("archive_command is not set, so koi cannot archive the old primary's remaining WAL");
  if (!command) return undefined;
  for (const name of names) {
    // After a switchover back, the server's own archiver continues.
    if (instance.postmaster && !existsSync(instance.inData('standby.signal'))) break;
    if (!existsSync(instance.inData('pg_wal', name))) {
      task.say(`${name} was removed before this host could archive it`);
      await unmarkFile(instance, name);
      continue;
    }
    const isStored =
      (await archiveFile(instance, command, name, task)) ||
      (await equalsArchived(instance, command, name, task));
    instance.refusedFile = isStored || isPartial(name) ? undefined : name;
    if (instance.refusedFile !== undefined) return name;
    task.say(`${isStored ? 'archived' : 'skipped'} ${name} from the old primary`);
    await markFiles(instance, [name], 'done');
  }
  return undefined;
}

/**
 * Archives the stopped server's remaining WAL as far as `timeLeft` allows, and logs if some is left. This host may
 * never come back.
 */
export async function archiveAtStop(
  instance: Instance,
  timeLeft: Duration,
  task: Task,
): Promise<void> {
  const deadline = now() + timeLeft;
  const limit = AbortSignal.timeout(Math.max(0, Math.floor(Math.min(timeLeft / 2, STOP_WAIT_MAX))));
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
    task.say('archive_command has not finished, so its file in the archive may be left incomplete');
  });
  const left = unarchivedFiles(instance).find((name) => name !== stored);
  if (left !== undefined)
    task.say(
      `${left} will be missing from the archive until this host runs again, or the next primary archives it`,
    );
}

/**
 * Raises wal_keep_size if `keeps` is true, or else takes that back, and reloads the server. A standby removes even
 * unarchived WAL, also in its shutdown.
 */
export function keepUnarchivedWal(instance: Instance, keeps: boolean): void {
  const lines = keeps ? settingLines(new Map([['wal_keep_size', walMax(instance.data)]])) : '';
  instance.run.write('archive.conf', lines);
  signalServer(instance.data, 'SIGHUP');
}

/**
 * Archives an old primary's remaining WAL while it runs as a standby, and retries until that is done or it is promoted.
 * If this is interrupted, the server still keeps that WAL.
 */
export async function archiveAsStandby(instance: Instance, task: Task): Promise<void> {
  keepUnarchivedWal(instance, true);
  if (autoSetting(instance.data, 'wal_keep_size') !== undefined)
    task.say(
      'warning: the server may remove WAL that has not been archived, ' +
        'because koi cannot raise a value that was set with ALTER SYSTEM. ' +
        'Put the value in postgresql.conf, run ALTER SYSTEM RESET wal_keep_size on this host, and reload the server',
    );
  // The server removes the mark of a file together with it. So only this list shows a gap.
  let names = unarchivedFiles(instance);
  // A primary archives by itself.
  for (let told: string | undefined; existsSync(instance.inData('standby.signal'));) {
    if (isQueuedOnMaster(instance, names)) {
      instance.refusedFile = undefined;
    } else {
      const failed = await archiveRest(instance, task, names);
      if (failed === undefined) return;
      names = names.slice(names.indexOf(failed));
      if (failed !== told)
        task.say(
          `archive_command failed for ${failed} from the old primary: koi will retry every 5 s`,
        );
      told = failed;
    }
    await pause(RETRY_AFTER, task.signal);
  }
}

/** Whether the master's archiver still works on the same segments. Two hosts should not write one file at once. */
function isQueuedOnMaster({ run, invocation }: Instance, names: readonly string[]): boolean {
  const { toldBy, unarchived } = run.flags;
  if (toldBy !== invocation.master?.name) return false;
  const last = names.findLast((name) => SEGMENT_NAME.test(name));
  return unarchived !== undefined && last !== undefined && unarchived <= last;
}

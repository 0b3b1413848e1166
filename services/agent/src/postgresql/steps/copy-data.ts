// Replaces this host's data by a copy of the primary's. The old data are removed only when the copy is complete.

import { existsSync, statSync } from 'node:fs';
import { mkdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { formatBytes } from '@koi/lib/base/byte-size';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { readTree } from '../../configuration/core/configuration-tree.ts';
import { DISK } from '../../configuration/disk-files.ts';
import type { Master } from '../../core/facts/invocation.ts';
import type { JobTask } from '../../io/background-job.ts';
import { checkCopyCount, countCopy } from '../../io/copy-count.ts';
import {
  freeBytesIn,
  makeDirectory,
  newCopyIn,
  placeCopy,
  realPathOf,
  removeTree,
  syncFileSystems,
  waitingCopyIn,
} from '../../io/data-directory.ts';
import { readMark, writeMark } from '../../io/mark-file.ts';
import { createDurably, namesIn, replaceLines, textOf } from '../../io/owned-files.ts';
import { outputOf } from '../../io/programs.ts';
import { logRule } from '../../io/rule-log.ts';
import { NoAnswer, unlessAborted } from '../../io/waiting.ts';
import { withOwnSettings } from '../core/copied-settings.ts';
import { decideOldData, type OldDataMove } from '../core/old-data-rules.ts';
import { isWalName } from '../core/own-names.ts';
import { isTablespaceName, pathsText, WORK_NAMES } from '../core/spare-files.ts';
import { SETTINGS } from '../core/syntax.ts';
import { walSlotOf } from '../core/wal-slots.ts';
import { AUTO_FILE } from '../server/auto-settings.ts';
import {
  checkCopyTarget,
  findDisplaced,
  linkedTablespacesOf,
  linkedWalOf,
  logForeignFiles,
  surveyData,
} from '../server/data-survey.ts';
import type { Instance } from '../server/instance.ts';
import { conninfoOf } from '../server/peer-connection.ts';
import { numberFrom, type PrimaryLog, TABLESPACES } from '../server/questions.ts';
import { restoreBackup } from './restore-backup.ts';
import { STANDING_SLOTS } from './slots.ts';
import { stopForRepair } from './stop-server.ts';
import { runWithProgress } from './tool-progress.ts';
import { removeUnfinishedCopy, WAL_OF_A_COPY } from './unfinished-copy.ts';

/** The size in MB of the tablespaces in the directories $1. Those inside the data directory count as being in $2. */
const MEGABYTES = numberFrom(`select coalesce(sum(pg_tablespace_size(oid)), 0)::bigint >> 20
  from pg_tablespace, pg_tablespace_location(oid) as place
  where $1::jsonb ? case when place ~ '^/' then place else $2 end`);

/**
 * Refuses a copy that must fail, before anything is copied. Resolves with the directories of the tablespaces, which it
 * creates if they are missing.
 */
async function checkCopy(
  instance: Instance,
  master: string,
  { signal }: JobTask,
): Promise<readonly string[]> {
  const { data, run, invocation } = instance;
  const spaces = await instance.withPeer(master, 5_000, (session) => session.ask(TABLESPACES));
  await checkCopyTarget(instance);
  for (const space of spaces) {
    const isUsable = await mkdir(space, { recursive: true }).then(
      () => namesIn(space).length === 0,
      () => false,
    );
    if (isUsable) continue;
    const remedy =
      'koi never overwrites a tablespace: move the existing files elsewhere, or drop the tablespace';
    throw new Error(
      `${master} has a tablespace in ${space}, ` +
        `but on this host that is not an empty directory that postgres can use. ${remedy}`,
    );
  }
  for (const places of Map.groupBy([data, ...spaces], (place) => statSync(place).dev).values()) {
    const [disk = data] = places;
    // A server with very many files does not add them up in time. Then the copy itself shows whether it fits.
    const adding = instance.withPeer(master, 60_000, (session) =>
      session.ask(MEGABYTES, [JSON.stringify(places), data]),
    );
    const size = await unlessAborted(adding, signal).catch((error) =>
      error instanceof NoAnswer ? 0 : Promise.reject(error),
    );
    if (size * 1024 * 1024 < freeBytesIn(disk)) continue;
    const remedy =
      'koi removes the old data only after the copy is complete: free up space, or remove the old data yourself';
    throw new Error(
      `not enough space in ${disk} for a copy of ${master}, ` +
        `which has ${formatBytes(size * 2 ** 20)} there.\n${remedy}`,
    );
  }
  const cause =
    run.flags.copyError ??
    `the server did not start replicating (see ${instance.log} for the reason)`;
  checkCopyCount(run, { host: invocation.host, master, cause });
  return spaces;
}

interface WalDisk {
  readonly old: string;
  readonly next: string;
}

/** If pg_wal is a link to another disk, returns its target and a new directory on that disk for the copy's WAL. */
function findWalDisk(data: string): WalDisk | undefined {
  const old = linkedWalOf(data);
  if (old === undefined) return undefined;
  return { old, next: join(old.replace(WAL_OF_A_COPY, ''), `koi.${Date.now()}`) };
}

async function removeOldWal({ old, next }: WalDisk, task: JobTask): Promise<void> {
  const disk = dirname(next);
  for (const name of namesIn(old).filter(isWalName)) await removeTree(join(old, name));
  if (old !== disk && namesIn(old).length === 0) await rmdir(old);
  const others = namesIn(disk).filter((name) => name !== 'lost+found' && join(disk, name) !== next);
  logForeignFiles(disk, others, task);
}

/** Tries to make the copy from a backup. If the backup is of no use, removes what was restored, and returns false. */
async function copyBackup(
  instance: Instance,
  wal: string | undefined,
  spaces: readonly string[],
  log: PrimaryLog,
  task: JobTask,
): Promise<boolean> {
  const copy = newCopyIn(instance.data);
  try {
    await restoreBackup(instance, { copy, wal }, log, task);
    return true;
  } catch (error) {
    task.signal.throwIfAborted();
    const why = messageOf(error).split('\n').slice(-5).join('\n');
    task.say(
      `the backup cannot be used, so koi is copying from ${instance.invocation.master?.name} instead: ${why}`,
    );
    const isRestored = (name: string) => isTablespaceName(name, instance.places.version);
    const inSpaces = spaces.flatMap((space) =>
      namesIn(space)
        .filter(isRestored)
        .map((name) => join(space, name)),
    );
    for (const path of [copy, ...(wal === undefined ? [] : [wal]), ...inSpaces])
      await removeTree(path);
    return false;
  }
}

/** Copies the master with pg_basebackup into koi's work directory. */
async function copyPrimary(
  instance: Instance,
  master: Master,
  wal: string | undefined,
  task: JobTask,
): Promise<void> {
  const { data, run } = instance;
  const copy = newCopyIn(data);
  task.say(`koi now copies all data from ${master.name} to ${copy}`);
  const places = ['-D', copy, ...(wal === undefined ? [] : [`--waldir=${wal}`])];
  // By this name the servers keep the WAL that follows the copy. With the host's own name it would confirm commits.
  const name = walSlotOf(instance.invocation.host);
  const source = `${conninfoOf(instance.peerSettings, [master])} application_name=${name}`;
  const words = [...places, '-X', 'stream', '-c', 'fast', '-d', source];
  const activity = `is copying the data from ${master.name}`;
  const { succeeded, errors } = await runWithProgress(
    instance,
    { program: 'pg_basebackup', words, activity },
    task,
  );
  const cause = errors.split('\n').find((line) => line !== '' && !line.startsWith('WARNING'));
  run.setFlags({ copyError: succeeded ? undefined : cause });
  if (!succeeded) {
    // A network failure says nothing about the next copy.
    if (!/connect|terminat|timeout/.test(errors)) countCopy(run, 'failed');
    throw new Error(
      `${errors}\ncould not copy from ${master.name}: the existing data in ${data} has been left in place`,
    );
  }
  // pg_basebackup has synced its own files.
  await createDurably(join(copy, 'standby.signal'));
}

/** Moves these paths of the data directory to a new directory DATA.before-koi.TIME. */
async function moveAside(data: string, paths: readonly string[], task: JobTask): Promise<void> {
  if (paths.length === 0) return;
  const kept = `${realPathOf(data)}.before-koi.${new Date().toISOString().replace(/\D/g, '').slice(0, 14)}`;
  task.say(`keeping the old data from ${data} in ${kept}: ${pathsText(paths)}`);
  await makeDirectory(kept, task);
  for (const path of paths) {
    const [from, to] = [join(data, path), join(kept, path)];
    await mkdir(dirname(to), { recursive: true, mode: 0o700 });
    await rename(from, to).catch(async (error) => {
      if (!hasCode(error, 'EXDEV')) throw error;
      // mv would remove the originals before the other file system has written them.
      await outputOf('cp', ['-a', '-T', from, to]);
    });
  }
  await syncFileSystems([kept]);
  for (const path of paths) await removeTree(join(data, path));
}

async function pathsToKeep(instance: Instance, move: OldDataMove): Promise<readonly string[]> {
  const { data } = instance;
  if (move === 'remove') return [];
  const displaced = await findDisplaced(instance, newCopyIn(data));
  const { spare, configuration } = surveyData(data, newCopyIn(data));
  return move === 'keep-displaced' ? displaced : [...displaced, ...configuration, ...spare];
}

/**
 * Edits the copy's postgresql.auto.conf so that the host keeps its own settings. Only for a host whose postgresql.conf
 * stays: otherwise the whole configuration comes with the copy.
 */
async function keepOwnSettings({ data, places, settings }: Instance): Promise<void> {
  const main = join(places.configuration, 'postgresql.conf');
  if (!existsSync(main) || realPathOf(places.configuration) === realPathOf(data)) return;
  const [file, ownFile] = [join(newCopyIn(data), AUTO_FILE), join(data, AUTO_FILE)];
  const roots = [main, ownFile].map((path) => ({ role: path, path, syntax: SETTINGS }));
  const [copied = '', present = ''] = [file, ownFile].map((path) => textOf(path, 'latin1'));
  const own = readTree(roots, DISK);
  const text = withOwnSettings({ copied, present, own, differs: settings.differs });
  if (text !== copied) await replaceLines(file, text);
}

/** Takes out of the copy what this host has itself, and resolves with the files that the rest replaces. */
async function trimCopy(data: string, copy: string, task: JobTask): Promise<readonly string[]> {
  const { spare, foreign, configuration } = surveyData(data, copy);
  for (const path of [...foreign, ...configuration, ...WORK_NAMES])
    await removeTree(join(copy, path));
  if (spare.length > 0) task.say(`the copy is complete: removing the old data in ${data}`);
  logForeignFiles(data, foreign, task);
  return spare;
}

/**
 * Replaces the old data by the finished copy, or continues an interrupted replacement, and marks the data as good. The
 * host's configuration and foreign files stay.
 */
export async function placeData({ data }: Instance, task: JobTask): Promise<void> {
  task.progress('is moving the copy into place');
  const copy = waitingCopyIn(data);
  const spare = copy === undefined ? [] : await trimCopy(data, copy, task);
  await writeMark(data, { state: 'broken' }, task);
  await placeCopy(data, 'PG_VERSION', spare);
  await writeMark(data, { state: 'good' }, task);
}

/**
 * Replaces this host's data by a copy of the master's: from a backup if the setting `restore` gives a usable one, or
 * else by pg_basebackup. When the copy is complete, it stops the server and removes the old data. Data from before koi
 * are moved aside instead.
 */
export async function copyData(
  instance: Instance,
  master: Master,
  log: PrimaryLog,
  task: JobTask,
): Promise<void> {
  const { data, settings } = instance;
  await makeDirectory(data, task);
  await removeUnfinishedCopy(data);
  const spaces = await checkCopy(instance, master.name, task);
  // Somebody has emptied their tablespaces for this copy, so the old data are incomplete.
  const sharesSpaces = spaces.some((space) =>
    linkedTablespacesOf(data).includes(realPathOf(space)),
  );
  if (sharesSpaces && readMark(data, false).state !== 'none')
    await writeMark(data, { state: 'broken' }, task);
  const wal = findWalDisk(data);
  if (settings.restore === '' || !(await copyBackup(instance, wal?.next, spaces, log, task))) {
    await copyPrimary(instance, instance.invocation.master ?? master, wal?.next, task);
  }
  await rm(join(newCopyIn(data), STANDING_SLOTS), { force: true });
  countCopy(instance.run, 'complete');
  // A copy may take hours.
  await checkCopyTarget(instance);
  await stopForRepair(instance, task);
  const { rule, move } = decideOldData({
    state: readMark(data, false).state,
    hasOwnConfiguration: existsSync(join(instance.places.configuration, 'postgresql.conf')),
  });
  logRule(task, rule, move);
  if (move === 'keep-all') await keepOwnSettings(instance);
  await moveAside(data, await pathsToKeep(instance, move), task);
  await placeData(instance, task);
  if (wal !== undefined && move !== 'keep-all') await removeOldWal(wal, task);
}

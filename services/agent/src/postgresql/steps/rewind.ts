// Runs pg_rewind, and finds the facts by which repair-rules.ts decides about that.

import { rm } from 'node:fs/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Master } from '../../core/facts/invocation.ts';
import { shortageFor } from '../../core/rules/disk-room.ts';
import type { JobTask } from '../../io/background-job.ts';
import { readMark, writeMark } from '../../io/mark-file.ts';
import type { ProgramEnd } from '../../io/programs.ts';
import { usageOf } from '../../io/room-watch.ts';
import { unlessAborted } from '../../io/waiting.ts';
import { rewindMessagesIn } from '../core/harmless-text.ts';
import type { RepairFacts, RewindTrial } from '../core/repair-rules.ts';
import { unarchivedFiles, unmarkFile } from '../server/archive-marks.ts';
import { readControl } from '../server/control-data.ts';
import { findRewindObstacle, logForeignFiles, surveyData } from '../server/data-survey.ts';
import { isInDoubt } from '../server/foreign-start.ts';
import type { Instance } from '../server/instance.ts';
import { conninfoOf } from '../server/peer-connection.ts';
import { booleanFrom, numberFrom, type PrimaryLog } from '../server/questions.ts';
import { timelineOnDisk } from '../server/wal-files.ts';
import { askMaster, masterEndOf, otherForkOf } from './compare.ts';
import { withStagedData } from './rewind-stage.ts';
import { STANDING_SLOTS } from './slots.ts';
import { runWithProgress } from './tool-progress.ts';

const CHECKPOINT_MAX: Duration = 600_000;

/**
 * Whether the source needs a checkpoint before a rewind. pg_rewind reads its source's timeline from the last
 * checkpoint. And the rewound server has to replay up to the source's next position: if that lies behind the header of
 * an empty page, an idle source never sends it.
 */
const NEEDS_CHECKPOINT = booleanFrom(`(select timeline_id from pg_control_checkpoint()) <> $1
  or (pg_current_wal_insert_lsn() - '0/0') % current_setting('wal_block_size')::int in (24, 40)`);

/**
 * Fails if the server may not read a file, such as root's copy of a key. pg_rewind would stop there, halfway. It skips
 * the tables and the WAL: there are many, and their disks may have a `lost+found`.
 */
const READS_ITS_FILES = numberFrom(`with recursive file (path, size, isdir) as (
    select '.'::text, 0::bigint, true union all
    select path || '/' || name, stat.size, stat.isdir from file,
      pg_ls_dir(path, true, false) as name, pg_stat_file(path || '/' || name, true) as stat
    where file.isdir and path || '/' || name not in ('./base', './pg_tblspc', './pg_wal'))
  select count(pg_read_binary_file(path, 0, 1, true)) from file where size > 0 and not isdir`);

/**
 * Finds whether this server was promoted without a checkpoint since, and whether the master uses its timeline's number
 * for another timeline. In both cases pg_rewind would find the wrong point of divergence.
 */
export async function findTimelineFacts(
  instance: Instance,
  log: PrimaryLog,
): Promise<Pick<RepairFacts, 'isPromotionUnfinished' | 'isTimelineReused'>> {
  const control = await readControl(instance.places);
  const timeline = control === undefined ? 0 : timelineOnDisk(instance.data, control);
  const isByHand = readMark(instance.data, false).role === 'by-hand' || isInDoubt(instance);
  return {
    isPromotionUnfinished:
      control?.minimum !== undefined && control.minimum.history !== control.checkpoint.history,
    isTimelineReused: isByHand
      ? masterEndOf(timeline, log) !== undefined
      : otherForkOf(instance, timeline, log) !== undefined,
  };
}

function rewindArguments(
  { run, peerSettings }: Instance,
  master: Master,
  directory: string,
): string[] {
  return [
    '-D',
    directory,
    `--config-file=${run.pathOf('postgresql.conf')}`,
    `--source-server=${conninfoOf(peerSettings, [master])}`,
  ];
}

/**
 * Runs `pg_rewind --dry-run` until it has made its plan. The rest would only fetch the primary's whole WAL, and discard
 * it. `bytes` is how much the plan copies.
 */
async function runDry(
  instance: Instance,
  master: Master,
  task: JobTask,
): Promise<ProgramEnd & { readonly bytes?: number }> {
  const words = [...rewindArguments(instance, master, instance.data), '--dry-run'];
  const planned = new AbortController();
  const untilPlanned: JobTask = {
    ...task,
    signal: AbortSignal.any([task.signal, planned.signal]),
    progress: (activity, bytes) => (bytes ? planned.abort(bytes.total) : task.progress(activity)),
  };
  const call = { program: 'pg_rewind', words, activity: 'is preparing a rewind' };
  return await runWithProgress(instance, call, untilPlanned).catch((error) => {
    task.signal.throwIfAborted();
    if (!planned.signal.aborted) throw error;
    return { succeeded: true, out: '', errors: '', bytes: Number(planned.signal.reason) };
  });
}

async function shortageForRewind(instance: Instance, bytes = 0): Promise<string | undefined> {
  const usages = await Promise.all([instance.data, instance.inData('pg_wal')].map(usageOf));
  const shortage = usages.map((usage) => usage && shortageFor(bytes, usage)).find(Boolean);
  return shortage && `pg_rewind has to wait, because ${shortage}`;
}

/**
 * Finds by a dry run of pg_rewind whether a rewind is needless, possible or impossible, or the master was lost. First
 * lets the master make a checkpoint if necessary, and removes standby.signal and koi.slots here. A dry run skips
 * crash recovery, so a rewind is impossible if the server was killed.
 */
export async function tryRewind(
  instance: Instance,
  master: Master,
  log: PrimaryLog,
  task: JobTask,
): Promise<RewindTrial> {
  task.progress(`is waiting for a checkpoint on ${master.name}`);
  const checkpoint = instance.withPeer(master.name, CHECKPOINT_MAX, async (session) => {
    await session.ask(READS_ITS_FILES);
    if (await session.ask(NEEDS_CHECKPOINT, [`${log.timeline}`])) await session.run('checkpoint');
  });
  await unlessAborted(checkpoint, task.signal).catch((error) => {
    throw new Error(`cannot prepare ${master.name} for a rewind: ${messageOf(error)}`);
  });
  // pg_rewind cannot run crash recovery on a standby. And it copies the primary's list of slots.
  for (const name of ['standby.signal', STANDING_SLOTS])
    await rm(instance.inData(name), { force: true });
  const end = await runDry(instance, master, task);
  const errors = rewindMessagesIn(end.errors);
  if (end.errors.includes('no rewind required')) return { finding: 'needless', errors };
  if (end.succeeded) {
    const shortage = await shortageForRewind(instance, end.bytes);
    return { finding: 'possible', errors, obstacle: findRewindObstacle(instance), shortage };
  }
  const isStillThere = (await askMaster(instance, 0, task)).log?.timeline === log.timeline;
  const isLost = !isStillThere || /could not connect|connection to server/.test(end.errors);
  return { finding: isLost ? 'master-lost' : 'impossible', errors };
}

/**
 * Runs pg_rewind, which discards the changes that the master lacks. Returns whether it has succeeded, and its messages.
 * The data are marked as broken until the caller accepts them.
 */
export async function rewind(
  instance: Instance,
  master: Master,
  task: JobTask,
): Promise<NonNullable<RepairFacts['rewind']>> {
  const { data } = instance;
  task.say(`running pg_rewind on ${data} to remove the changes that ${master.name} does not have`);
  logForeignFiles(data, surveyData(data).foreign, task);
  // An interrupted pg_rewind leaves mixed data, with which the server would start.
  await writeMark(data, { state: 'broken' }, task);
  const activity = `is removing the changes that ${master.name} does not have`;
  const { succeeded, errors } = await withStagedData(data, (stage) => {
    const words = rewindArguments(instance, master, stage);
    return runWithProgress(instance, { program: 'pg_rewind', words, activity }, task);
  });
  // pg_rewind copies these, too, but the primary archives its own WAL.
  for (const name of unarchivedFiles(instance)) await unmarkFile(instance, name);
  return { succeeded, errors: rewindMessagesIn(errors) };
}

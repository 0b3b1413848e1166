// Repairs this host's data, as repair-rules.ts decides: by a rewind if that is enough, or by a copy. It runs as a job.

import { rmdir } from 'node:fs/promises';
import type { Duration } from '@koi/lib/base/time';
import type { Master } from '../../core/facts/invocation.ts';
import type { JobTask } from '../../io/background-job.ts';
import { isHalfPlaced, requireMounted } from '../../io/data-directory.ts';
import { readMark, writeMark } from '../../io/mark-file.ts';
import { logRule } from '../../io/rule-log.ts';
import { now, pause } from '../../io/waiting.ts';
import { filesOnHistory } from '../core/archive-backlog.ts';
import { decideRepair, type RepairFacts } from '../core/repair-rules.ts';
import { forksIn, SEGMENT_NAME } from '../core/wal-names.ts';
import { unarchivedFiles, unmarkFile } from '../server/archive-marks.ts';
import { checkWorkNames } from '../server/data-survey.ts';
import { forgetComparison } from '../server/foreign-start.ts';
import type { Instance } from '../server/instance.ts';
import type { PrimaryLog } from '../server/questions.ts';
import { readTimelineOnDisk } from '../server/wal-files.ts';
import { admitPeers } from './admit.ts';
import { archiveRest, keepUnarchivedWal } from './archive.ts';
import { askMaster, historyOf } from './compare.ts';
import { writeConfiguration } from './configure.ts';
import { copyData, placeData } from './copy-data.ts';
import { findTimelineFacts, rewind, tryRewind } from './rewind.ts';
import { unstageData } from './rewind-stage.ts';
import { saveWal } from './saved-wal.ts';
import { stopForRepair } from './stop-server.ts';
import { disableDebianStart } from './take-over.ts';

const MASTER_WAIT_MAX: Duration = 10_000;

interface WritableMaster {
  readonly master: Master;
  readonly log: PrimaryLog;
}

/** Waits until the master accepts writes, and returns it with the state of its WAL. Rejects after 10 s. */
async function writableMaster(instance: Instance, task: JobTask): Promise<WritableMaster> {
  for (const deadline = now() + MASTER_WAIT_MAX; ; await pause(200, task.signal)) {
    const { master } = instance.invocation;
    const { finding, detail, log } = await askMaster(instance, 0, task);
    if (master !== undefined && log !== undefined) return { master, log };
    if (now() < deadline) continue;
    if (finding === 'refused')
      throw new Error(`cannot copy from ${master?.name}, which is rejecting this host: ${detail}`);
    throw new Error(
      `koi is waiting for ${master?.name ?? 'the next master'}, which does not accept writes yet`,
    );
  }
}

async function rewindOrCopy(
  instance: Instance,
  { master, log }: WritableMaster,
  first: RepairFacts,
  task: JobTask,
): Promise<void> {
  for (let facts = first; ;) {
    const { rule, move } = decideRepair(facts);
    logRule(task, rule, move.kind);
    switch (move.kind) {
      case 'try-rewind':
        // If pg_rewind ran crash recovery, that checkpoint would remove the WAL that it reads next.
        keepUnarchivedWal(instance, true);
        facts = { ...facts, trial: await tryRewind(instance, master, log, task) };
        break;
      case 'rewind':
        facts = { ...facts, rewind: await rewind(instance, master, task) };
        break;
      case 'accept':
        return await writeMark(instance.data, { state: 'rewound' }, task);
      case 'copy':
        if (move.why) task.say(move.why);
        return await copyData(instance, master, log, task);
      case 'give-up':
        throw new Error(move.why);
    }
  }
}

/** Saves the unarchived WAL that belongs to the master's history. What only this host has is archived at once. */
async function rescueWal(
  instance: Instance,
  log: PrimaryLog,
  { isTimelineReused }: RepairFacts,
  task: JobTask,
): Promise<void> {
  const reused = isTimelineReused && (await readTimelineOnDisk(instance.places));
  const forks = forksIn(historyOf(log)).filter(({ history }) => history !== reused);
  const needed = () =>
    filesOnHistory(unarchivedFiles(instance), { forks, segmentBytes: log.segmentBytes });
  const onlyHere = needed().filter((name) => SEGMENT_NAME.test(name) && name.slice(8) < log.oldest);
  if (onlyHere.length > 0) {
    // An asynchronous tool goes on with all marked files, also while pg_rewind writes into them.
    const isShared = (name: string) => !onlyHere.includes(name);
    await saveWal(instance, needed().filter(isShared), task);
    for (const name of unarchivedFiles(instance).filter(isShared)) await unmarkFile(instance, name);
  }
  const failed = await archiveRest(instance, task, onlyHere);
  if (failed !== undefined)
    task.say(`archive_command failed for ${failed}: koi will preserve that WAL during the repair`);
  await saveWal(instance, needed(), task);
}

/**
 * Makes this host's data able to follow the master, by pg_rewind if that is enough, or else by a full copy. Saves their
 * unarchived WAL first, and leaves the server stopped. Rejects if no master accepts writes.
 */
export async function repairData(instance: Instance, task: JobTask): Promise<void> {
  const { data, places } = instance;
  await requireMounted(data);
  checkWorkNames(data);
  await unstageData(data);
  writeConfiguration(instance);
  await admitPeers(instance, task);
  // PostgreSQL's programs cannot read this directory. If it stays, because it is not empty, they say so.
  await rmdir(instance.inData('lost+found')).catch(() => {});
  if (isHalfPlaced(data)) return await placeData(instance, task);
  const { master, log } = await writableMaster(instance, task);
  if (log.version !== places.version) {
    throw new Error(
      `${master.name} runs PostgreSQL ${log.version}, but this host has ${places.version}: install the same version`,
    );
  }
  await disableDebianStart(instance, task);
  const { state } = readMark(data, false);
  if (state !== 'none') {
    await instance.archiving.end();
    await stopForRepair(instance, task);
  }
  const facts = { state, ...(await findTimelineFacts(instance, log)) };
  if (state !== 'none') await rescueWal(instance, log, facts, task);
  await rewindOrCopy(instance, { master, log }, facts, task);
  forgetComparison(instance);
}

// Repairs this host's data, as repair-rules.ts decides: by a rewind if that is enough, or by a copy. It runs as a job.

import { rmdir } from 'node:fs/promises';
import type { Duration } from '@koi/lib/base/time';
import type { Master } from '../../core/facts/invocation.ts';
import type { JobTask } from '../../io/background-job.ts';
import { isHalfPlaced, requireMounted } from '../../io/data-directory.ts';
import { readMark, writeMark } from '../../io/mark-file.ts';
import { tellRule } from '../../io/rule-log.ts';
import { now, pause } from '../../io/waiting.ts';
import { cutFileRemedy } from '../core/checks.ts';
import { decideRepair, type RepairFacts } from '../core/repair-rules.ts';
import { checkWorkNames } from '../server/data-survey.ts';
import type { Instance } from '../server/instance.ts';
import type { PrimaryLog } from '../server/questions.ts';
import { admitPeers } from './admit.ts';
import { archiveRest, GAP } from './archive.ts';
import { askMaster } from './compare.ts';
import { writeConfiguration } from './configure.ts';
import { copyData, placeData } from './copy-data.ts';
import { findTimelineFacts, rewind, tryRewind } from './rewind.ts';
import { unstageData } from './rewind-stage.ts';
import { stopForRepair } from './stop-server.ts';
import { takeFromDebian } from './take-over.ts';

const masterWaitMax: Duration = 10_000;

interface WritableMaster {
  readonly master: Master;
  readonly log: PrimaryLog;
}

async function writableMaster(instance: Instance, task: JobTask): Promise<WritableMaster> {
  for (const deadline = now() + masterWaitMax; ; await pause(200, task.signal)) {
    const { master } = instance.invocation;
    const { finding, detail, log } = await askMaster(instance, 0, task);
    if (master !== undefined && log !== undefined) return { master, log };
    if (now() < deadline) continue;
    if (finding === 'refused')
      throw new Error(`cannot copy ${master?.name}, which refuses this host: ${detail}`);
    throw new Error(
      `${master?.name ?? 'the next master'} does not accept writes yet: koi waits for that`,
    );
  }
}

async function rewindOrCopy(
  instance: Instance,
  { master, log }: WritableMaster,
  first: RepairFacts,
  task: JobTask,
): Promise<void> {
  for (let facts = first; ; ) {
    const { rule, move } = decideRepair(facts);
    tellRule(task, rule, move.kind);
    switch (move.kind) {
      case 'try-rewind':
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
      `${master.name} has PostgreSQL ${log.version}, and this host ${places.version}: install the same version`,
    );
  }
  await takeFromDebian(instance, task);
  const { state } = readMark(data, false);
  if (state !== 'none') {
    await instance.archiving.end();
    await stopForRepair(instance, task);
    // A rewind and a copy remove the WAL that an old primary has not archived yet.
    const failed = await archiveRest(instance, task);
    if (failed !== undefined)
      task.say(
        `archive_command fails for ${failed}, which has to be removed: ${GAP}. ${cutFileRemedy(failed)}`,
      );
  }
  const facts = { state, ...(await findTimelineFacts(instance, log)) };
  await rewindOrCopy(instance, { master, log }, facts, task);
}

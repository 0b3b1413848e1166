// Reads the facts for chore-rules.ts, and has the work of each chore.
import { existsSync } from 'node:fs';
import type { Duration } from '@koi/lib/base/time';
import type { Chore, Task } from '../../io/database.ts';
import { createDurably, writtenAt } from '../../io/owned-files.ts';
import { isInheritanceDue } from '../core/archive-backlog.ts';
import {
  CHORE_RULES,
  type ChoreArguments,
  type ChoreFacts,
  type ChoreName,
} from '../core/chore-rules.ts';
import { runningValue, segmentBytesOf } from '../core/configuration-facts.ts';
import { timelineOf } from '../core/wal-names.ts';
import { unarchivedFiles } from '../server/archive-marks.ts';
import type { Instance } from '../server/instance.ts';
import type { ServerFacts } from '../server/questions.ts';
import { USES_ARCHIVE } from '../server/run-files.ts';
import { dropSavedRows, hasSavedFiles } from '../server/saved-rows.ts';
import { admitPeers, dueRewrite } from './admit.ts';
import { archiveAsStandby, keepUnarchivedWal } from './archive.ts';
import { correctConfiguration, dueCorrection, sourceOf } from './configure.ts';
import { freeArchiver, inheritWal } from './inherit-wal.ts';
import { disconnect, makeRole, roleCorrection, sendersOfOtherRoles } from './koi-role.ts';
import { isStandInSpare, setSynchronousStandbys } from './set-synchronous-standbys.ts';
import {
  claimSlot,
  dropFormerSlot,
  dropOldSlots,
  dropSlot,
  ownSlot,
  readStandingSlots,
  STANDING_SLOTS,
} from './slots.ts';

const RELOAD_MAX: Duration = 1_000;

interface ObservedFacts extends ServerFacts, Pick<ChoreFacts, 'reachesMaster'> {
  readonly isConsistent: boolean;
}

function unarchivedOf(
  instance: Instance,
  { serverStatus, details }: ObservedFacts,
): ChoreFacts['unarchived'] {
  if (serverStatus === undefined || details === undefined) return undefined;
  const mode = runningValue(details.configuration, 'archive_mode');
  const hasArchiver = mode === 'always' || (mode === 'on' && !serverStatus.isStandby);
  const hasCommand = mode === 'on' && runningValue(details.configuration, 'archive_command') !== '';
  const failing = details.configuration.unarchived;
  return {
    own: serverStatus.isStandby && hasCommand && unarchivedFiles(instance).length > 0,
    inherited: isInheritanceDue(instance.run.flags, Date.now()),
    refused: hasArchiver && failing !== null && timelineOf(failing) < serverStatus.timeline,
  };
}

/**
 * Collects the facts for the chore rules. If a chore's facts cannot be read, `failed` gets a chore that rejects with
 * the error.
 */
async function readFacts(
  instance: Instance,
  seen: ObservedFacts,
  failed: Map<string, Chore>,
): Promise<ChoreFacts> {
  const { invocation, run } = instance;
  const { serverStatus, details, reachesMaster } = seen;
  const readFor = async <Fact>(name: ChoreName, read: () => Fact) => {
    try {
      return await read();
    } catch (error) {
      return void failed.set(name, () => Promise.reject(error));
    }
  };
  const answered = serverStatus && details && { serverStatus, details, reachesMaster };
  const role = serverStatus && (serverStatus.isStandby ? 'standby' : 'primary');
  return {
    invocation,
    server: role ?? (seen.isConsistent ? 'consistent' : 'silent'),
    upFor: Date.now() - writtenAt(run.pathOf('up')),
    source: sourceOf(instance),
    receiver: serverStatus?.receiver ?? undefined,
    reachesMaster,
    lacksRules: Boolean(await readFor('admits-peers', () => dueRewrite(instance))),
    lacksSettings: Boolean(
      answered && (await readFor('own-settings', () => dueCorrection(instance, answered))),
    ),
    isStandInSpare: Boolean(
      serverStatus && (await readFor('ends-the-stand-in', () => isStandInSpare(instance))),
    ),
    roleCorrection: await readFor('role-koi', () =>
      details && role === 'primary' ? roleCorrection(instance, details) : undefined,
    ),
    orphans: details?.role ? sendersOfOtherRoles(instance, serverStatus, 'dropped') : [],
    hasStandbySignal: existsSync(instance.inData('standby.signal')),
    hasSavedRows: hasSavedFiles(instance.places),
    slots: details?.slots ?? [],
    standing: await readFor('lists-slots', () => readStandingSlots(instance)),
    usesSlot: ownSlot(instance) !== undefined,
    formerSlot: run.flags.formerSlot,
    usesArchive: run.has(USES_ARCHIVE),
    unarchived: await readFor('archives-the-rest', () => unarchivedOf(instance, seen)),
    isArchiving: instance.archiving.state !== undefined,
    keepsUnarchived: run.read('archive.conf') !== '',
  };
}

type Rules = {
  [Name in ChoreName]: (facts: ChoreFacts) => ChoreArguments[Name] | false | undefined;
};
type ChoreHandlers = {
  [Name in ChoreName]: (task: Task, order: ChoreArguments[Name]) => Promise<void>;
};

/** Returns the function that performs each chore. */
function choreHandlersOf(
  instance: Instance,
  { serverStatus, details, reachesMaster }: ObservedFacts,
): ChoreHandlers {
  const nobody = { synchronousStandbys: { needed: 0, hosts: [] }, timeout: RELOAD_MAX };
  const heir = {
    timeline: serverStatus?.timeline ?? 0,
    segmentBytes: segmentBytesOf(details?.configuration),
    isStandby: serverStatus?.isStandby === true,
    mode: details && runningValue(details.configuration, 'archive_mode'),
  };
  const archiving = {
    own: (job: Task) => archiveAsStandby(instance, job),
    inherited: (job: Task) => inheritWal(instance, heir, job),
    refused: (job: Task) => freeArchiver(instance, heir, job),
  };
  return {
    'admits-peers': (task) => admitPeers(instance, task, serverStatus?.isStandby === false),
    'own-settings': async (task) =>
      serverStatus &&
      details &&
      correctConfiguration(instance, { serverStatus, details, reachesMaster }, task),
    'ends-the-stand-in': (task) => setSynchronousStandbys(instance, serverStatus, nobody, task),
    'role-koi': async (task, correction) => {
      await makeRole(instance);
      task.say(correction);
      if (details?.role === null)
        await disconnect(instance, sendersOfOtherRoles(instance, serverStatus, 'any'));
    },
    'reconnects-standbys': (_, senders) => disconnect(instance, senders),
    'stays-a-standby': () => createDurably(instance.inData('standby.signal')),
    'lists-slots': () => createDurably(instance.inData(STANDING_SLOTS)),
    'drops-old-slots': (task, slots) => dropOldSlots(instance, slots, task),
    'drops-unused-slots': (task, slot) => dropSlot(instance, slot, task),
    'drops-saved-rows': async (task) => {
      await dropSavedRows(instance.places);
      task.say('dropped the saved rows of unlogged tables, because the database has changed since');
    },
    'claims-its-slot': (task, host) => claimSlot(instance, host, task),
    'drops-former-slot': (task, { host, slot }) => dropFormerSlot(instance, host, slot, task),
    'uses-the-archive': async () => instance.run.write(USES_ARCHIVE),
    'archives-the-rest': async (_, which) =>
      instance.archiving.begin('is archiving WAL', archiving[which]),
    'releases-archived-wal': async () => keepUnarchivedWal(instance, false),
  };
}

/** Returns the chores (small corrections) that are due now, as functions by name. It runs none of them. */
export async function dueChores(
  instance: Instance,
  seen: ObservedFacts,
): Promise<ReadonlyMap<string, Chore>> {
  const due = new Map<string, Chore>();
  const facts = await readFacts(instance, seen, due);
  const rules: Rules = CHORE_RULES;
  const work = choreHandlersOf(instance, seen);
  const judge = <Name extends ChoreName>(name: Name) => {
    const order = rules[name](facts);
    if (order && !due.has(name)) due.set(name, (task) => work[name](task, order));
  };
  for (const name of Object.keys(rules) as ChoreName[]) judge(name);
  return due;
}

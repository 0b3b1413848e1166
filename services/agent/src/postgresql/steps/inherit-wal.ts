// Lets a new primary's archiver store the WAL that its predecessor has left, since that may never come back.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { namesIn, textOf } from '../../io/owned-files.ts';
import { becomesTrue, pause } from '../../io/waiting.ts';
import { inheritedFiles, isPartial } from '../core/archive-backlog.ts';
import { GAP_SETTING, gapWarning } from '../core/checks.ts';
import { quoted } from '../core/server-settings.ts';
import { forksIn, historyName, timelineOf } from '../core/wal-names.ts';
import {
  isMarkedDone,
  markFiles,
  unarchivedFiles,
  unmarkFile,
  wakeArchiver,
} from '../server/archive-marks.ts';
import { storedBacklog } from '../server/backlog-file.ts';
import type { Instance } from '../server/instance.ts';
import { textsFrom } from '../server/questions.ts';
import { padSegment } from '../server/switched-segment.ts';
import { archiveCommand, archiveFile, equalsArchived, isRestorable } from './archive-commands.ts';

const RETRY_AFTER: Duration = 15_000;

/**
 * How long koi retries a refused file. Barman refuses a second copy until its cron job has filed the first, which it
 * does each minute.
 */
const REFUSAL_MAX: Duration = 90_000;

const FAILING_FILE = textsFrom(`select last_failed_wal from pg_stat_archiver
  where last_failed_time > coalesce(last_archived_time, '-infinity')`);

/** The server that inherits its predecessor's unarchived WAL. */
export interface InheritingServer {
  readonly timeline: number;
  readonly segmentBytes: number;
  readonly isStandby: boolean;
  /** Its archive_mode. With `always`, a standby has itself archived each segment that it has received to the end. */
  readonly mode: string | undefined;
}

/** Notes a gap in the database itself, so that every later primary warns of it. */
async function noteGap(instance: Instance, names: readonly string[], task: Task): Promise<void> {
  const files = [...new Set([names[0], names.at(-1)])].join(' to ');
  task.say(gapWarning(files));
  await instance.withServer(5_000, (session) =>
    session.run(`set synchronous_commit = local;
      alter role koi set ${GAP_SETTING} = ${quoted(files)}`),
  );
}

/** Makes a segment equal to the old primary's, and resolves with whether it differed. It is valid WAL either way. */
async function pad(instance: Instance, name: string, task: Task): Promise<boolean> {
  try {
    const hasChanged = await padSegment(instance.inData('pg_wal', name));
    if (hasChanged) task.say(`padded ${name} with zeros after the WAL switch`);
    return hasChanged;
  } catch (error) {
    task.say(`cannot check the end of ${name}, so the archive may reject it: ${messageOf(error)}`);
    return false;
  }
}

/**
 * Marks the WAL that the old primary has not archived as ready for this server's archiver. Records a gap in the archive
 * if some of it is neither here nor restorable.
 */
export async function inheritWal(
  instance: Instance,
  heir: InheritingServer,
  task: Task,
): Promise<void> {
  const { run } = instance;
  if (heir.mode === 'on' || heir.mode === 'always') {
    const history = {
      forks: forksIn(textOf(instance.inData('pg_wal', historyName(heir.timeline))) ?? ''),
      segmentBytes: BigInt(heir.segmentBytes),
    };
    const names = namesIn(instance.inData('pg_wal'));
    const { present, missing } = inheritedFiles(run.flags, names, history, storedBacklog(instance));
    const due = present.filter((name) => heir.mode === 'on' || !isMarkedDone(instance, name));
    for (const name of due) {
      task.signal.throwIfAborted();
      await pad(instance, name, task);
      await markFiles(instance, [name], 'ready');
    }
    wakeArchiver(instance);
    if (due.length > 0)
      task.say(`the server will archive the old primary's last WAL, starting at ${due[0]}`);
    const last = missing.at(-1);
    if (last !== undefined && !heir.isStandby && !(await isRestorable(instance, last, task)))
      await noteGap(instance, missing, task);
  }
  run.setFlags({ inherited: undefined, awaited: undefined, histories: undefined });
}

/**
 * Runs the archive command for the waiting files, and marks those that it stores as done. Returns the files before the
 * first stored one if the command seems to refuse them because the archive has their names: it stores a later segment,
 * but not twice.
 */
async function refusedAsDuplicates(
  instance: Instance,
  command: string,
  inherited: readonly string[],
  task: Task,
): Promise<readonly string[]> {
  const stores = async (name: string) => {
    const isStored = await archiveFile(instance, command, name, task);
    const isRepeatable = isStored && (await archiveFile(instance, command, name, task));
    if (isStored) await markFiles(instance, [name], 'done');
    return { isStored, isRepeatable };
  };
  const own = unarchivedFiles(instance).find((name) => !inherited.includes(name));
  for (const [index, name] of [...inherited, ...(own ? [own] : [])].entries()) {
    const { isStored, isRepeatable } = await stores(name);
    if (isRepeatable) return [];
    if (!isStored) continue;
    // The archive may have been away until now.
    const refused: string[] = [];
    for (const one of inherited.slice(0, index))
      if (!(await stores(one)).isStored) refused.push(one);
    // The archiver may have stored some of them meanwhile.
    return refused.filter((one) => unarchivedFiles(instance).includes(one));
  }
  return [];
}

/** Lets the archiver continue behind files that the archive seems to have. koi cannot see them, and notes a gap. */
async function skipUnseen(
  instance: Instance,
  command: string,
  refused: readonly string[],
  task: Task,
): Promise<void> {
  if (refused.length === 0) return;
  task.say(
    `archive_command rejects files that are already archived, so koi is skipping the WAL up to ${refused.at(-1)}`,
  );
  for (const name of refused) await unmarkFile(instance, name);
  wakeArchiver(instance);
  const left = new Set(refused);
  const areAccepted = async () => {
    for (const name of left)
      if (await archiveFile(instance, command, name, task)) left.delete(name);
    return left.size === 0;
  };
  const waiting = { limit: REFUSAL_MAX, every: RETRY_AFTER, signal: task.signal };
  if (!(await becomesTrue(areAccepted, waiting))) await noteGap(instance, [...left], task);
  await markFiles(instance, refused, 'done');
}

/**
 * Marks the first of these files as done if the old primary has stored them already. Many commands refuse such files,
 * like the example in PostgreSQL's manual. A file with other records in the archive stays in the way. If koi cannot
 * read the archive, a primary skips the apparent duplicates unchecked, and may record a gap.
 */
async function skipDuplicates(
  instance: Instance,
  heir: InheritingServer,
  inherited: readonly string[],
  task: Task,
): Promise<void> {
  const command = (await archiveCommand(instance, heir.mode)) ?? '';
  const equal: string[] = [];
  let isEqual: boolean | undefined;
  for (const name of inherited) {
    isEqual = await equalsArchived(instance, command, name, task);
    if (!isEqual) break;
    equal.push(name);
  }
  await markFiles(instance, equal, 'done');
  if (command && !heir.isStandby && equal.length === 0 && isEqual === undefined) {
    const refused = await refusedAsDuplicates(instance, command, inherited, task);
    await skipUnseen(instance, command, refused, task);
  }
}

/** Frees an archiver that fails for a file of an earlier timeline. Ends with a pause before the next attempt. */
export async function freeArchiver(
  instance: Instance,
  heir: InheritingServer,
  task: Task,
): Promise<void> {
  const [failing = ''] = await instance.local.ask(FAILING_FILE);
  const waiting = unarchivedFiles(instance).filter((name) => timelineOf(name) < heir.timeline);
  if (waiting.includes(failing)) {
    if (isPartial(failing)) {
      task.say(
        `the archive rejects ${failing}. koi is skipping it, since it is not needed for a restore`,
      );
      await markFiles(instance, [failing], 'done');
    } else if (!(await pad(instance, failing, task))) {
      // The archiver takes history files first, and repeats a file until it is stored.
      await skipDuplicates(instance, heir, [...new Set([failing, ...waiting])], task);
    }
    // The next segment has the records of a skipped .partial. And only a stored file ends the archiver's failure.
    if (!heir.isStandby && unarchivedFiles(instance).length === 0)
      await instance.withServer(5_000, (session) => session.run('select pg_switch_wal()'));
    wakeArchiver(instance);
  }
  await pause(RETRY_AFTER, task.signal);
}

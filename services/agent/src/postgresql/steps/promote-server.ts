// Promotes a standby. It notes each step that cannot be taken back before it takes it, so another call can continue.

import { existsSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { Declined, type Task } from '../../io/database.ts';
import { textOf } from '../../io/owned-files.ts';
import { signalQuietly, worksIn } from '../../io/server-processes.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { refusesStandbys } from '../core/access-rules.ts';
import { notesAfterPromotion } from '../core/archive-backlog.ts';
import { runningValue, segmentBytesOf } from '../core/configuration-facts.ts';
import { type ServerSettings, settingsBelow } from '../core/server-settings.ts';
import { freeTimeline, historyName, SKIPPED_HISTORY } from '../core/wal-names.ts';
import { markStraySegments } from '../server/archive-marks.ts';
import { storedBacklog } from '../server/backlog-file.ts';
import { forgetComparison } from '../server/foreign-start.ts';
import type { Instance } from '../server/instance.ts';
import type { Details, ServerFacts, ServerStatus } from '../server/questions.ts';
import type { Flags } from '../server/run-files.ts';
import { backgroundProcessOf } from '../server/server-processes.ts';
import { readTimelineOnDisk } from '../server/wal-files.ts';
import { admitPeers } from './admit.ts';
import { archivedTimelines, archiveSettingsOf } from './archive-commands.ts';
import { valueAfterReload } from './configure.ts';
import { OWN_WAL_ONLY, promoteWithRows, rowsForPromotion } from './keep-unlogged.ts';
import { recordStandingSlots, STANDING_SLOTS } from './slots.ts';
import { argumentsOf, launch } from './start-server.ts';
import { stopServer } from './stop-server.ts';

/** The delay of the first checkpoint after a promotion. The standbys come first, because clients wait for them. */
const CHECKPOINT_AFTER: Duration = 1_000;
const CHECKPOINT_MAX: Duration = 600_000;

const RECEIVER_END_MAX: Duration = 1_000;

/** The note about the promotion of the present main process. */
function promotionOf(instance: Instance): Flags['promotion'] {
  const { promotion } = instance.run.flags;
  return promotion && promotion.server === instance.postmaster?.id ? promotion : undefined;
}

/** The command line that the server had before this promotion restarted it. */
function commandLineBefore({ run, invocation }: Instance): ServerSettings | undefined {
  if (invocation.action !== 'promote') return undefined;
  const { lowering } = run.flags;
  return lowering?.epoch === invocation.epoch
    ? new Map(Object.entries(lowering.before))
    : undefined;
}

/**
 * Whether koi's flags show that it has begun to promote this server. The server's own files do not show that: it
 * removes `promote` at once, and `standby.signal` while it is still a standby.
 */
export function hasPromotionBegun(instance: Instance): boolean {
  return (promotionOf(instance) ?? commandLineBefore(instance)) !== undefined;
}

/**
 * Restarts the server to lower the settings that it has kept as high as its last primary had them. PostgreSQL demands
 * that of standbys that answer queries. So the server restarts as one that does not, and is promoted at once. Only a
 * planned switchover has time for this. Only values that the files had at the server's last start count: somebody has
 * then restarted it to apply them.
 */
async function lowerSettings(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  task: Task,
): Promise<void> {
  const { run, invocation } = instance;
  const before = commandLineBefore(instance);
  const running = before ?? run.commandLine;
  if (invocation.needed?.isLast !== true) return;
  const lowered = new Map<string, string>();
  for (const [name, value] of settingsBelow(running, run.hostSettings)) {
    // The files may have got the primary's value since that start.
    const filed = Number((await valueAfterReload(instance, name)) ?? 0);
    const own = Math.max(Number(run.hostSettings.get(name)), filed);
    if (own < Number(value)) lowered.set(name, `${own}`);
  }
  // An interrupted call may have stopped the server.
  if (lowered.size === 0 && before === undefined) return;
  task.say(
    "restarting the server with this host's own settings, which are lower than the last primary's",
  );
  run.setFlags({ lowering: { epoch: invocation.epoch, before: Object.fromEntries(running) } });
  await stopServer(instance, { timeout: invocation.timeLimit / 3, serverStatus }, task);

  await launch(instance, new Map([...running, ...lowered, ['hot_standby', 'off']]), task);
  const hasStarted = () =>
    instance.postmaster?.status !== 'starting' && instance.postmaster?.status !== '';
  await becomesTrue(hasStarted, { limit: invocation.timeLimit / 3, signal: task.signal });
  if (instance.postmaster?.status === 'standby') return;
  task.say(
    'the server did not start with the lower settings, so koi is promoting it with the higher ones',
  );
  await launch(instance, running, task);
  await becomesTrue(hasStarted, { limit: invocation.timeLimit / 6, signal: task.signal });
}

/**
 * Terminates the WAL receiver, and waits briefly for its end. The server would end it only when its replay reads the
 * configuration, and until then it may fetch history files.
 */
async function endReceiver({ postmaster, data }: Instance, { signal }: Task): Promise<void> {
  const receiver = postmaster && backgroundProcessOf(postmaster.id, 'walreceiver');
  if (receiver === undefined) return;
  signalQuietly(receiver.id, 'SIGTERM');
  await becomesTrue(() => !worksIn(receiver.id, data), {
    limit: RECEIVER_END_MAX,
    signal,
    every: 2,
  });
}

/**
 * Makes the promotion take the timeline `wanted`, or a free later one, by writing history files for the numbers
 * between. PostgreSQL takes the first timeline without such a file. Also terminates the WAL receiver. Rejects with
 * `Declined` if a later epoch has passed over `wanted`.
 */
async function skipTimelines(
  instance: Instance,
  details: Details | undefined,
  from: number,
  wanted: number,
  task: Task,
): Promise<void> {
  const { archives, restoreCommand } = await archiveSettingsOf(instance, details?.configuration);
  const archived = await archivedTimelines(instance, archives ? restoreCommand : '', from, task);
  const timeline = freeTimeline(wanted, new Set(archived.keys()));
  await endReceiver(instance, task);
  // I11: the host may have stood still while its successor was promoted. A timeline above that one counts as more data.
  const isPassedOver =
    archived.get(wanted) === SKIPPED_HISTORY ||
    existsSync(instance.inData('pg_wal', historyName(timeline)));
  // A promotion that continues after a crash has the history file of its own timeline.
  if (isPassedOver && wanted > from)
    throw new Declined(
      `a later epoch has already skipped timeline ${wanted}, ` +
        'so the promotion must wait for the next epoch, which gets a new timeline',
    );
  if (timeline !== wanted)
    task.say(
      `the archive already contains timeline ${wanted} from another server, ` +
        `so this server will use timeline ${timeline}`,
    );
  for (let skipped = from + 1; skipped < timeline; skipped += 1) {
    const name = historyName(skipped);
    if (!existsSync(instance.inData('pg_wal', name)))
      await writeFile(instance.inData('pg_wal', name), SKIPPED_HISTORY);
    // An archive without them would end before the new timeline.
    if (archives && !archived.has(skipped))
      await writeFile(instance.inData('pg_wal/archive_status', `${name}.ready`), '');
  }
}

/**
 * Runs a checkpoint after a short delay. Before that, pg_rewind cannot use a new primary as its source, and a crash
 * would replay everything.
 */
async function checkpointSoon(instance: Instance): Promise<void> {
  const server = instance.postmaster?.id;
  await delay(CHECKPOINT_AFTER);
  try {
    await instance.withServer(CHECKPOINT_MAX, (session) => session.run('checkpoint'));
  } catch (error) {
    const { id, status } = instance.postmaster ?? {};
    if (id === server && status === 'ready')
      instance.agent.log(`the new primary's first checkpoint failed: ${messageOf(error)}`);
  }
}

/**
 * Records this standby's slots and the WAL that it inherits. T2: no commit depends on these notes, so a failure is only
 * logged.
 */
async function recordSlotsAndBacklog(
  instance: Instance,
  { serverStatus, details }: ServerFacts,
  task: Task,
): Promise<void> {
  const { run, invocation } = instance;
  const promotion = {
    isPlanned: invocation.needed?.isLast === true,
    wasPrimary: existsSync(instance.inData(STANDING_SLOTS)),
  };
  await recordStandingSlots(instance).catch((error) =>
    task.say(
      `cannot record this standby's replication slots, so koi may drop them later: ${messageOf(error)}`,
    ),
  );
  try {
    const hasBacklog = storedBacklog(instance) !== undefined;
    run.setFlags(notesAfterPromotion(run.flags, { ...promotion, hasBacklog }, Date.now()));
    const isModeOn = details && runningValue(details.configuration, 'archive_mode') === 'on';
    if (isModeOn && serverStatus?.replayed && !promotion.wasPrimary)
      await markStraySegments(
        instance,
        serverStatus.replayed,
        BigInt(segmentBytesOf(details.configuration)),
      );
  } catch (error) {
    task.say(`cannot record which WAL the old primary has not archived: ${messageOf(error)}`);
  }
}

async function prepare(
  instance: Instance,
  { serverStatus, details }: ServerFacts,
  timeline: number | undefined,
  task: Task,
): Promise<void> {
  await lowerSettings(instance, serverStatus, task);
  try {
    const present = serverStatus?.timeline ?? (await readTimelineOnDisk(instance.places));
    if (timeline !== undefined && present !== undefined)
      await skipTimelines(instance, details, present, timeline, task);
    // Data that were changed by hand admit no standby until they are chosen.
    if (refusesStandbys(textOf(instance.places.rules, 'latin1') ?? ''))
      await admitPeers(instance, task);
    forgetComparison(instance);
    // The promotion ends the server if somebody has removed this file.
    await writeFile(instance.inData('standby.signal'), '');
  } catch (error) {
    task.signal.throwIfAborted();
    if (error instanceof Declined) throw error;
    throw new Declined(`it cannot write to its data directory: ${messageOf(error)}`);
  }
  await recordSlotsAndBacklog(instance, { serverStatus, details }, task);
  // The promotion waits until this process has ended, and that may wait for the dead primary.
  const slotCopier =
    instance.postmaster && backgroundProcessOf(instance.postmaster.id, 'slotsync worker');
  if (slotCopier) signalQuietly(slotCopier.id, 'SIGTERM');
}

async function signalPromotion(instance: Instance, task: Task): Promise<void> {
  // A5: the host may have stood still since koi has started this call.
  if (!(await task.hasLease())) throw new Declined('its lease expired before the promotion');
  const server = instance.postmaster?.id;
  if (server === undefined)
    throw new Error(`the server has exited: see ${instance.log} for the reason`);
  // The file alone may promote the server, whose own processes send it the same signal.
  instance.run.setFlags({ promotion: { server, isSignalled: false } });
  // The same as pg_promote(), which a server without queries could not take. The file tells what the signal means.
  writeFileSync(instance.inData('promote'), '');
  signalQuietly(server, 'SIGUSR1');
  // The server would never remove a second file.
  instance.run.setFlags({ promotion: { server, isSignalled: true } });
}

/**
 * Promotes the standby by a restart if koi has saved the rows of its unlogged tables, and returns whether it has. Until
 * the last step, the server accepts no client. So a call that is interrupted before leaves a stopped server, which koi
 * starts as a standby again.
 */
async function restartWithRows(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  task: Task,
): Promise<boolean> {
  const { run, data, invocation } = instance;
  const saved = await rowsForPromotion(instance);
  if (saved === undefined) return false;
  if (!(await task.hasLease())) throw new Declined('its lease expired before the promotion');
  const { commandLine } = run;
  // A call that continued `lowerSettings` would start the server again, and by then it may be a primary.
  run.forgetServer();
  await stopServer(instance, { timeout: invocation.timeLimit / 3, serverStatus }, task);
  const alone = argumentsOf(data, new Map([...commandLine, ...OWN_WAL_ONLY]));
  await promoteWithRows(instance, saved, alone, task);
  // A5: this start makes the server writable.
  if (!(await task.hasLease())) throw new Error('its lease expired during the promotion');
  await launch(instance, new Map([...commandLine, ['hot_standby', 'on']]), task);
  const server = instance.postmaster?.id;
  if (server !== undefined) run.setFlags({ promotion: { server, isSignalled: true } });
  return true;
}

/**
 * Promotes the standby, or continues an interrupted promotion. It takes `timeline`, or a later one if the archive has
 * that. In a planned switchover it may first restart the server with lower settings. Waits at most half a second after
 * the signal, so the server may not accept writes yet. Rejects with `Declined` if, for example, the lease has ended.
 */
export async function promoteServer(
  instance: Instance,
  facts: ServerFacts,
  timeline: number | undefined,
  task: Task,
): Promise<void> {
  const begun = promotionOf(instance);
  // A new standby.signal would outlast a promotion that has removed it already.
  if (begun === undefined) {
    await prepare(instance, facts, timeline, task);
    if (await restartWithRows(instance, facts.serverStatus, task)) return;
  }
  if (!begun?.isSignalled) await signalPromotion(instance, task);
  void checkpointSoon(instance);
  // The server removes standby.signal when it is nearly promoted. Questions before that would only take time from it.
  await becomesTrue(() => !existsSync(instance.inData('standby.signal')), {
    limit: 500,
    signal: task.signal,
    every: 4,
  });
}

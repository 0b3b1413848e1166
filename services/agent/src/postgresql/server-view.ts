// Converts the answers of a PostgreSQL server into the form that the rules use.

import { isNamedReplica, isReadReplica } from '../core/rules/read-replica.ts';
import type { Follower, Primary } from '../core/synchronous/facts/snapshot.ts';
import { isSameFile } from '../io/owned-files.ts';
import { NEW_RELEASE } from '../io/server-processes.ts';
import { confirmsTooEarly } from './core/checks.ts';
import { pendingSettings, runningValue } from './core/configuration-facts.ts';
import { settingsBelow } from './core/server-settings.ts';
import type { PostgresStandby } from './core/situation.ts';
import type { PostgresProbes } from './probes.ts';
import { findAbandonedTimeline } from './server/abandoned-timeline.ts';
import { readControl } from './server/control-data.ts';
import { isInDoubt } from './server/foreign-start.ts';
import type { Instance } from './server/instance.ts';
import type { ServerFacts, ServerStatus } from './server/questions.ts';
import { USES_ARCHIVE } from './server/run-files.ts';
import { hadTimelineAtStart } from './server/wal-end.ts';
import { wantedConninfo } from './steps/configure.ts';
import { ownSlot } from './steps/slots.ts';

/** The answers of a server, and its main process. */
export interface Answered extends ServerFacts {
  readonly server: number;
  readonly serverStatus: ServerStatus;
}

/** Lists what waits for a restart of the server: names of settings, and a newly installed release. */
function pendingOf(instance: Instance, { server, details }: Answered): readonly string[] {
  const { invocation } = instance;
  if (details === undefined) return [];
  const { configuration } = details;
  // A reload turns this setting on, but it works only with the slot that koi names on the command line.
  const lacksSlot =
    runningValue(configuration, 'sync_replication_slots') === 'on' &&
    ownSlot(instance) === undefined;
  const names = [
    ...pendingSettings(configuration, invocation.members.length),
    ...instance.listening.report.pending,
    ...(confirmsTooEarly(configuration, invocation.commits) ? ['synchronous_commit'] : []),
    ...(lacksSlot ? ['sync_replication_slots'] : []),
    // An upgrade of the package replaces the program, and leaves the server running.
    ...(isSameFile(`/proc/${server}/exe`, instance.program('postgres')) ? [] : [NEW_RELEASE]),
  ];
  return [...new Set(names)];
}

/**
 * Sorts the replication clients that use a host's name into koi's standbys and impostors with another role. Each client
 * chooses its own name, and the server ignores its case (A8).
 */
function standbysOf(
  { invocation }: Instance,
  serverStatus: ServerStatus,
  probes: Pick<PostgresProbes, 'peer'>,
  cutOff: readonly number[],
): Pick<Primary, 'followers' | 'impostors'> {
  const followers: Follower[] = [];
  const impostors: string[] = [];
  for (const { name: host } of invocation.members) {
    // Only a client that reports what it has on disk can confirm a commit.
    const named = serverStatus.senders.filter(
      ({ name, flushed }) => name.toLowerCase() === host.toLowerCase() && flushed !== null,
    );
    // After a break, the server may still have the host's last connection beside its new one.
    const own = named.findLast(({ role, name }) => role === 'koi' && name === host);
    impostors.push(...named.filter(({ role }) => role !== 'koi').map(() => host));
    // A server with changes of its own reports more than it was sent.
    if (own?.flushed == null || own.sent === null || own.flushed > own.sent) continue;
    const replayed = own.replayed ?? 0n;
    const peer = probes.peer(host);
    const isPaused =
      peer?.isPaused === true && peer.replayed === replayed && replayed < own.flushed;
    followers.push({
      host,
      flushed: own.flushed,
      replayed,
      isStreaming: own.state === 'streaming',
      isPaused,
      isCutOff: cutOff.includes(own.id),
    });
  }
  return { followers, impostors };
}

/**
 * Describes a running primary for the rules: its position, its connected and synchronous standbys, and what waits for a
 * restart. `cutOff`: the process ids of the WAL senders whose standbys acknowledge no packet.
 */
export function primaryOf(
  instance: Instance,
  answered: Answered,
  probes: Pick<PostgresProbes, 'peer'>,
  cutOff: readonly number[],
): Primary {
  const { serverStatus, server } = answered;
  const standbys = standbysOf(instance, serverStatus, probes, cutOff);
  // What the server has flushed may end within a record. What a standby has replayed does not.
  const ends = [serverStatus.checkpoint, ...standbys.followers.map(({ replayed }) => replayed)];
  return {
    kind: 'primary',
    position: {
      history: serverStatus.timeline,
      offset: serverStatus.flushed ?? serverStatus.checkpoint,
    },
    complete: ends.reduce((most, end) => (end > most ? end : most)),
    synchronousStandbys: instance.standbyNames.inForce(server, serverStatus),
    pending: pendingOf(instance, answered),
    ...standbys,
  };
}

/**
 * Returns `name = value` for a mirrored setting that is lower here than on the primary, if there is one. PostgreSQL
 * pauses the replay then.
 */
async function lackingSettingOf(
  { places }: Instance,
  { details }: Answered,
): Promise<string | undefined> {
  const running = new Map(
    details?.configuration.settings.map(({ name, setting }) => [name, setting]),
  );
  const [lacking] = settingsBelow((await readControl(places))?.least ?? new Map(), running);
  return lacking?.join(' = ');
}

/**
 * Returns what this standby needs a restart for, such as "hot_standby = on", or undefined if its command line is still
 * right. A read replica starts with other options than a standby, and the host may have changed from one to the other.
 */
export function settingNeedingRestart(instance: Instance): string | undefined {
  const { invocation, run } = instance;
  const started = run.commandLine;
  // A promotion with lower settings was cut short.
  if (started.get('hot_standby') === 'off') return 'hot_standby = on';
  if (isReadReplica(invocation) && ownSlot(instance) !== undefined)
    return 'sync_replication_slots = off';
  const lacksSlot = !isNamedReplica(invocation) && started.get('sync_replication_slots') === 'off';
  return lacksSlot ? 'sync_replication_slots = on' : undefined;
}

/**
 * Returns whether the standby now fetches WAL from the archive (`used`, `unused`), or `none` without a restore_command.
 */
export function archiveUseOf({ run }: Instance): PostgresStandby['archive'] {
  if (!run.commandLine.has('restore_command')) return 'none';
  return run.has(USES_ARCHIVE) ? 'used' : 'unused';
}

/**
 * Describes a running standby for the rules: how far it has received and replayed, whether it streams or is sealed, and
 * what waits for a restart.
 */
export async function standbyOf(
  instance: Instance,
  answered: Answered,
  { raised }: Pick<PostgresProbes, 'raised'>,
): Promise<PostgresStandby> {
  const { serverStatus, server } = answered;
  const replayed = serverStatus.replayed ?? 0n;
  const received = serverStatus.flushed ?? 0n;
  // A server that has just started knows the end of the WAL on its disk only when it looks for more.
  const knowsItsEnd = serverStatus.flushed !== null || serverStatus.looksForMore;
  const isSealed =
    wantedConninfo(instance) === '' &&
    serverStatus.conninfo === '' &&
    serverStatus.receiver === null &&
    knowsItsEnd;
  return {
    kind: 'standby',
    position: { history: serverStatus.timeline, offset: received > replayed ? received : replayed },
    replayed,
    isReceiving: serverStatus.receiver?.isStreaming === true,
    connection: serverStatus.receiver?.isStreaming ? serverStatus.receiver.id : undefined,
    lineage: `${serverStatus.startedAt} ${serverStatus.timeline}`,
    isInDoubt: isInDoubt(instance),
    hadTimelineAtStart:
      instance.invocation.isSealing && hadTimelineAtStart(instance, serverStatus.timeline),
    keepsOldSource:
      answered.details?.configuration.loads === false &&
      serverStatus.conninfo !== '' &&
      serverStatus.conninfo !== wantedConninfo(instance),
    isSealed,
    hasReplayedAll: isSealed && (replayed >= received || serverStatus.looksForMore),
    isPaused: serverStatus.isPaused,
    isDelaying: serverStatus.isDelaying,
    outdatedStart: settingNeedingRestart(instance),
    abandonedTimeline: findAbandonedTimeline(instance, serverStatus),
    lackingSetting: serverStatus.isPaused ? await lackingSettingOf(instance, answered) : undefined,
    archive: archiveUseOf(instance),
    synchronousStandbys: instance.standbyNames.inForce(server, serverStatus),
    pending: pendingOf(instance, answered).filter((name) => !raised.includes(name)),
  };
}

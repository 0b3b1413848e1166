// Makes commits wait for standbys, and proves that they do (D1). The setting stands in two files. koi's own is beyond
// ALTER SYSTEM RESET ALL. postgresql.auto.conf overrides that, and also holds for a server that is started by hand.
// The checkpointer decides whether commits wait at all, and the WAL senders decide for whom. A checkpointer may be busy
// for minutes, so only the change from nobody to somebody waits for it (T1).
import { existsSync } from 'node:fs';
import type { Duration } from '@koi/lib/base/time';
import type { SynchronousStandbys } from '../../core/synchronous/facts/snapshot.ts';
import type { Task } from '../../io/database.ts';
import { sleepsAfterHangup, worksIn } from '../../io/server-processes.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { STANDBY_NAMES_SETTING, settingLines, standbyNamesText } from '../core/server-settings.ts';
import { autoSetting, editAutoSetting } from '../server/auto-settings.ts';
import type { Instance } from '../server/instance.ts';
import { signalServer } from '../server/postmaster.ts';
import { booleanFrom, DECIDERS, type ServerStatus } from '../server/questions.ts';
import { backgroundProcessOf, connectionsOf } from '../server/server-processes.ts';
import { STAND_IN } from '../server/stand-in-standby.ts';
import { STAND_IN_NAMES } from '../server/standby-names-proof.ts';
import { alterSystem, valueAfterReload } from './configure.ts';
import { launch } from './start-server.ts';
import { stopServer } from './stop-server.ts';

/** A checkpointer that keeps its schedule pauses within this time. After the signal it gets a little more. */
const PAUSE_WITHIN: Duration = 100;
const REACTION_MAX: Duration = 400;

/** How long a standby may take to stop for a restart. It loses nothing if it is killed. */
const STOP_MAX: Duration = 1_000;

const IS_SET = booleanFrom(`current_setting('${STANDBY_NAMES_SETTING}') = $1`);

const STAND_IN_STREAMS = booleanFrom(`exists (select from pg_stat_replication
  where application_name = '${STAND_IN}' and state = 'streaming' and sync_priority > 0)`);

/** One change of the setting. */
interface StandbyNamesChange {
  /** The server's main process, and its answer before the change. */
  readonly server: number;
  readonly serverStatus: ServerStatus | undefined;
  /** The timeout of each wait. */
  readonly limit: Duration;
}

/**
 * Returns a function to poll after a reload of the postmaster `server`. It resolves with true once the WAL senders with
 * these names, and optionally the checkpointer, have applied the configuration: each has been seen asleep in its main
 * loop after the signal.
 */
export function makeReloadCheck(
  { local, data }: Pick<Instance, 'local' | 'data'>,
  server: number,
  senders: readonly string[],
  withCheckpointer: boolean,
): () => Promise<boolean> {
  const askDeciders = () => local.ask(DECIDERS, [senders.join(','), `${withCheckpointer}`]);
  const settled = new Set<number>();
  let hasSignalledAll = false;
  return async () => {
    // The main process signals one after the other, without sleeping in between.
    hasSignalledAll ||= sleepsAfterHangup(server);
    if (!hasSignalledAll) return false;
    // After a crash at the end of a promotion, the server may go on listing the processes that died in it.
    const living = (await askDeciders()).filter(({ id }) => worksIn(id, data));
    if (withCheckpointer && living.every(({ isSender }) => isSender)) return false;
    const open = living.map(({ id }) => id).filter((id) => !settled.has(id));
    const asleep = open.filter(sleepsAfterHangup);
    for (const { id, isInMainLoop } of await askDeciders())
      if (isInMainLoop && asleep.includes(id)) settled.add(id);
    return open.every((id) => settled.has(id));
  };
}

/** Writes synchronous_standby_names to koi's own file and to postgresql.auto.conf. */
async function write(
  instance: Instance,
  { server, serverStatus }: StandbyNamesChange,
  names: string,
): Promise<void> {
  const { standbyNames, run, data } = instance;
  const staysOn = names !== '' && standbyNames.isWaitingOn(server, serverStatus);
  standbyNames.noteWaiting(undefined);
  run.write('confirmers.conf', settingLines(new Map([[STANDBY_NAMES_SETTING, names]])));
  if (serverStatus === undefined) await editAutoSetting(data, STANDBY_NAMES_SETTING, names);
  else await alterSystem(instance, STANDBY_NAMES_SETTING, names);
  if (staysOn) standbyNames.noteWaiting({ server, names, isSeen: true });
}

/** Writes the value, reloads the server, and waits until koi's session shows the value. */
async function load(
  instance: Instance,
  change: StandbyNamesChange,
  names: string,
  { signal }: Task,
): Promise<void> {
  const isSet = () => instance.local.ask(IS_SET, [names]);
  if (instance.standbyNames.isWritten(names) && (await isSet())) return;
  await write(instance, change, names);
  signal.throwIfAborted();
  signalServer(instance.data, 'SIGHUP');
  if (!(await becomesTrue(isSet, { limit: change.limit, signal, every: 4 })))
    throw new Error(
      `the server is not reloading its configuration: see ${instance.log} for the reason`,
    );
}

/** Makes commits wait for the standbys in `names`, and records the proof. */
async function waitForHosts(
  instance: Instance,
  change: StandbyNamesChange,
  names: string,
  task: Task,
): Promise<void> {
  const { standbyNames } = instance;
  const { server, serverStatus, limit } = change;
  await load(instance, change, names, task);
  instance.standIn.end();
  const senders = [...instance.invocation.members.map(({ name }) => name), STAND_IN];
  const hasSettled = makeReloadCheck(
    instance,
    server,
    senders,
    !standbyNames.isWaitingOn(server, serverStatus),
  );
  if (!(await becomesTrue(hasSettled, { limit, signal: task.signal, every: 4 })))
    throw new Error(
      'the server has not applied the change yet, which can happen during a fast checkpoint',
    );
  standbyNames.noteWaiting({ server, names, isSeen: true });
  standbyNames.noteProved({ server, names });
}

/** Lets commits continue without a standby: by an empty value, or by the stand-in while the checkpointer is busy. */
async function waitForNobody(
  instance: Instance,
  change: StandbyNamesChange,
  task: Task,
): Promise<void> {
  const { server, serverStatus, limit } = change;
  const { signal } = task;
  const checkpointerPauses = (within: Duration) =>
    becomesTrue(makeReloadCheck(instance, server, [], true), { limit: within, signal, every: 4 });
  if (await checkpointerPauses(serverStatus?.names === STAND_IN_NAMES ? 0 : PAUSE_WITHIN)) {
    await load(instance, change, '', task);
    if (await checkpointerPauses(REACTION_MAX)) {
      instance.standIn.end();
      instance.standbyNames.noteProved({ server, names: '' });
      return;
    }
  }
  // On a standby the stand-in would confirm nothing. The first status call after the promotion starts it.
  const isPrimary = serverStatus?.isStandby === false;
  const isNamed = () =>
    autoSetting(instance.data, STANDBY_NAMES_SETTING) === STAND_IN_NAMES &&
    !existsSync(instance.inData('standby.signal'));
  // The stand-in connects first, so that commits never wait for one that cannot.
  if (isPrimary) await instance.standIn.begin(instance.address, isNamed);
  await load(instance, change, STAND_IN_NAMES, task);
  if (isPrimary) {
    const streams = () => instance.local.ask(STAND_IN_STREAMS);
    if (!(await becomesTrue(streams, { limit, signal, every: 4 })))
      throw new Error('commits have to wait until a checkpoint has finished');
  }
  instance.standbyNames.noteProved({ server, names: STAND_IN_NAMES });
}

/**
 * Whether the agent's stand-in standby is no longer needed: commits wait for it, although the checkpointer could end
 * the waiting now.
 */
export async function isStandInSpare(instance: Instance): Promise<boolean> {
  const server = instance.standbyNames.standInServer;
  return server !== undefined && (await makeReloadCheck(instance, server, [], true)());
}

/**
 * Applies the value on a server that gives koi no session (T3). Nothing shows what its checkpointer does: if that may
 * let commits pass, a standby is restarted with the value.
 */
async function setWithoutSession(
  instance: Instance,
  change: StandbyNamesChange,
  names: string,
  task: Task,
): Promise<void> {
  const { standbyNames } = instance;
  await write(instance, change, names);
  if ((await valueAfterReload(instance, STANDBY_NAMES_SETTING)) !== names)
    throw new Error(
      `the server is not reloading its configuration: see ${instance.log} for the reason`,
    );
  if (names === '' || standbyNames.isWaitingOn(change.server, undefined)) {
    signalServer(instance.data, 'SIGHUP');
  } else if (!existsSync(instance.inData('standby.signal'))) {
    throw new Error('the server is not responding');
  } else {
    task.say('restarting the server so that commits will wait for standbys');
    await stopServer(instance, { timeout: STOP_MAX, serverStatus: undefined }, task);
    await launch(instance, instance.run.commandLine, task);
  }
  const server = instance.postmaster?.id ?? change.server;
  const hasSettled = () =>
    sleepsAfterHangup(server) &&
    backgroundProcessOf(server, 'startup') !== undefined &&
    connectionsOf(server, 'walsender').every((sender) => sleepsAfterHangup(sender.id)) &&
    (names === '' || standbyNames.isWaitingOn(server, undefined));
  if (!(await becomesTrue(hasSettled, { limit: change.limit, signal: task.signal })))
    throw new Error('the server has not applied the change yet');
  // Commits that still wait lose nothing, and the first session looks after them.
  standbyNames.noteProved({ server, names, isPresumed: names === '' });
}

/**
 * Sets synchronous_standby_names, and resolves when the server has applied it. With no hosts, commits stop waiting for
 * standbys. A standby that gives koi no session may be restarted. Rejects if the server does not apply the value in
 * time.
 */
export async function setSynchronousStandbys(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  {
    synchronousStandbys,
    timeout,
  }: { readonly synchronousStandbys: SynchronousStandbys; readonly timeout: Duration },
  task: Task,
): Promise<void> {
  const names = standbyNamesText(synchronousStandbys);
  const server = instance.postmaster?.id;
  if (server === undefined) throw new Error('the server has exited');
  const change = { server, serverStatus, limit: timeout };
  instance.standbyNames.noteProved(undefined);
  if (serverStatus === undefined) await setWithoutSession(instance, change, names, task);
  else if (names === '') await waitForNobody(instance, change, task);
  else await waitForHosts(instance, change, names, task);
}

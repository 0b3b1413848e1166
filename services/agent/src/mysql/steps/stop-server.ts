// Ends this host's server: koi's own, or one that has run with these data before koi.
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { isSameFile } from '../../io/owned-files.ts';
import { hasPendingKill, KILL_MAX, processText, signalQuietly } from '../../io/server-processes.ts';
import { becomesTrue, now, within } from '../../io/waiting.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { askPlaces, placesIn } from '../server/places.ts';
import { hasTemporaryTables } from '../server/questions.ts';

const HOUR: Duration = 3_600_000;
const TEMPORARY_TABLES_MAX: Duration = 10_000;

/** Whether a process is gone, or is a zombie without other threads. Those would keep its files and its port. */
function hasEnded(id: number): boolean {
  const status = processText(id, 'status');
  return status === '' || (/^State:\s*Z/m.test(status) && /^Threads:\s*1$/m.test(status));
}

/**
 * Kills koi's server with SIGKILL, if it runs, and waits briefly for its end. A process that hangs in the kernel is
 * only logged.
 */
export async function killServer(instance: MysqlInstance, task: Task): Promise<void> {
  const id = instance.process;
  instance.flags.set('isStarted', false);
  instance.flags.set('source', undefined);
  if (id !== undefined) signalQuietly(id, 'SIGKILL');
  instance.disconnect();
  if (
    id === undefined ||
    (await becomesTrue(() => hasEnded(id), { limit: KILL_MAX, signal: task.signal }))
  )
    return;
  if (!hasPendingKill(id))
    throw new Error(`the server is still running after SIGKILL: process ${id}`);
  task.say(
    `the server is stuck in the kernel, and will exit when its disk responds: process ${id}`,
  );
}

/** Waits for a moment at which the standby has no temporary table of the primary's sessions: a stop loses them. */
async function outwaitTemporaryTables(
  instance: MysqlInstance,
  limit: Duration,
  task: Task,
): Promise<void> {
  const ask = async () =>
    await hasTemporaryTables(await instance.statusSession.get(), instance.dialect);
  // A server that does not answer is stopped at once.
  const hasNone = async () => !(await within(1_000, ask()).catch(() => false));
  if (!(await becomesTrue(hasNone, { limit, signal: task.signal, every: 20 })))
    task.say(
      'stopping now loses temporary tables that sessions on the primary are using, so this host may need a new copy',
    );
}

/**
 * Stops the server. A standby that answers gets the given time for a clean shutdown before it is killed, unless it is
 * stopped for a failure. A primary is killed at once: while it shuts down, it may confirm commits that no standby has.
 */
export async function stopServer(
  instance: MysqlInstance,
  timeout: Duration,
  task: Task,
): Promise<void> {
  const id = instance.process;
  const isStandby = () =>
    instance.serverStatus(1_000).then(
      ({ isReadOnly }) => isReadOnly,
      () => false,
    );
  if (id !== undefined && instance.invocation.reason !== 'failure' && (await isStandby())) {
    const end = now() + timeout;
    if (instance.invocation.action === 'stop')
      await outwaitTemporaryTables(instance, Math.min(timeout / 3, TEMPORARY_TABLES_MAX), task);
    instance.flags.set('isStarted', false);
    instance.disconnect();
    signalQuietly(id, 'SIGTERM');
    const hasStopped = await becomesTrue(() => hasEnded(id), {
      limit: Math.max(0, end - now()),
      signal: task.signal,
      every: 20,
    });
    if (!hasStopped) task.say(`the server did not stop within ${timeout} ms, so koi is killing it`);
  }
  await killServer(instance, task);
  // A server that somebody has started in the primary's place would take writes next to the new master.
  const { isPromoted, reason } = instance.invocation;
  const mayBeReplaced = id === undefined && isPromoted && reason === 'failure';
  if (mayBeReplaced && (await answersAt(instance.places.socket)))
    await endAllServers(instance, task);
}

/**
 * Polls a condition that takes as long as the data need, and asks koi for an hour more if that is necessary. Resolves
 * with whether it became true in time.
 */
export async function waitWithExtraTime(
  instance: MysqlInstance,
  isSo: () => Promise<boolean>,
  task: Task,
): Promise<boolean> {
  const { timeLimit } = instance.invocation;
  const wait = (limit: Duration) => becomesTrue(isSo, { limit, signal: task.signal, every: 30 });
  if (await wait(timeLimit / 3)) return true;
  return await wait((await task.needTime(HOUR)) ? HOUR * 0.8 : timeLimit * 0.4);
}

/** Whether something accepts connections at this Unix socket. */
async function answersAt(path: string): Promise<boolean> {
  const socket = connect(path);
  return await once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

/** Whether the distribution's units start a server with these data. */
async function isDistributionServer({ settings, dialect, data }: MysqlInstance): Promise<boolean> {
  if (settings.configuration === '') return true;
  return isSameFile(
    placesIn(await askPlaces({ ...settings, configuration: '' }, dialect)).data,
    data,
  );
}

/**
 * Kills koi's server, has root end any other server with these data, which only root can see, and keeps systemd from
 * starting that one again. Throws if a server remains.
 */
export async function endAllServers(instance: MysqlInstance, task: Task): Promise<void> {
  const { data, places } = instance;
  await killServer(instance, task);
  const units = (await isDistributionServer(instance)) ? 'with-units' : 'alone';
  if (!(await task.asRoot('end-old-server', data, units)))
    throw new Error('koi cannot disable the unit that starts this server without koi');
  if (!(await waitWithExtraTime(instance, () => task.asRoot('has-no-old-server', data), task)))
    throw new Error(`the old server in ${data} did not stop: kill its process`);
  // koi would take its answers for those of its own server.
  if (await answersAt(places.socket)) {
    const remedy = 'stop it, and make sure that it does not start at boot';
    throw new Error(`a server that koi did not start is listening on ${places.socket}: ${remedy}`);
  }
}

// Stops the server. Before it ends, it sends the standbys the WAL that they lack.
import { rm } from 'node:fs/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { isReadReplica } from '../../core/rules/read-replica.ts';
import type { Task } from '../../io/database.ts';
import { hasPendingKill, killAllIn, signalQuietly, worksIn } from '../../io/server-processes.ts';
import { becomesTrue, now } from '../../io/waiting.ts';
import { readControl } from '../server/control-data.ts';
import type { Instance } from '../server/instance.ts';
import { onlyArchives, type Postmaster, PROCESS_NAMES, pidFileOf } from '../server/postmaster.ts';
import type { ServerStatus } from '../server/questions.ts';
import type { Flags } from '../server/run-files.ts';
import { backgroundProcessOf } from '../server/server-processes.ts';
import { valueAfterReload } from './configure.ts';

/**
 * How long other replication clients may delay a shutdown. The server would wait for each to confirm the last record,
 * and some take minutes.
 */
const FOREIGN_CLIENTS_MAX: Duration = 1_000;

/** How long a shutdown waits for the archiver. After this time koi archives the rest itself. */
const BACKLOG_MAX: Duration = 10_000;

const REPAIR_STOP_MAX: Duration = 60_000;

function isOfReadReplica(
  { invocation }: Instance,
  { name, role }: ServerStatus['senders'][number],
): boolean {
  return role === 'koi' && isReadReplica({ ...invocation, host: name, isPromoted: false });
}

/**
 * Returns the WAL senders that must not delay the shutdown: those of foreign clients and read replicas. A server that
 * shuts down no longer answers, so they are stored for a call that has to continue this one (A11).
 */
function sendersToEnd(
  instance: Instance,
  server: number,
  serverStatus: ServerStatus | undefined,
  task: Task,
): NonNullable<Flags['shutdown']> {
  const noted = instance.run.flags.shutdown;
  if (serverStatus === undefined && noted?.server === server) return noted;
  const senders = serverStatus?.senders ?? [];
  const foreign = senders
    .filter(({ role }) => role !== 'koi')
    .map(({ id, name }) => ({ id, name }));
  const replicas = senders.filter((one) => isOfReadReplica(instance, one)).map(({ id }) => id);
  const shutdown = { server, foreign, replicas };
  try {
    if (foreign.length + replicas.length > 0) instance.run.setFlags({ shutdown });
  } catch (error) {
    task.say(`cannot record the replication clients before the shutdown: ${messageOf(error)}`);
  }
  return shutdown;
}

/** Whether a primary has shut down in order, and only its archiver continues. */
export async function hasOnlyArchiverLeft(
  instance: Instance,
  postmaster: Postmaster,
): Promise<boolean> {
  return onlyArchives(postmaster) && (await readControl(instance.places))?.isShutDown === true;
}

/**
 * Kills all processes of the server with SIGKILL. Rejects if one survives that is not merely stuck in the kernel.
 * Children of a killed postmaster no longer write, but keep its shared memory. And if an archive_command lived on, its
 * file would be there when koi repeats it.
 */
export async function killServer(instance: Instance, task: Task): Promise<void> {
  instance.local.close();
  const left = await killAllIn(instance.data, PROCESS_NAMES, task.signal);
  if (left.length === 0) return;
  if (!left.every(hasPendingKill))
    throw new Error(`server processes are still running after SIGKILL: ${left.join(' ')}`);
  task.say(
    `some server processes are stuck in the kernel, and will exit when their disk responds: ${left.join(' ')}`,
  );
}

interface Stop {
  /** The server is killed after this time. */
  readonly timeout: Duration;
  /** Its last answer, which names the clients of its replication. */
  readonly serverStatus: ServerStatus | undefined;
  /** The archiver may continue until the next start: the next primary need not wait for it. */
  readonly leavesRemains?: boolean;
}

/** Requests a fast shutdown, and ends the processes that delay it. Resolves with whether the server is down in time. */
async function shutDown(
  instance: Instance,
  postmaster: Postmaster,
  { timeout, serverStatus, leavesRemains = false }: Stop,
  task: Task,
): Promise<boolean> {
  const { data } = instance;
  const start = now();
  // The server removes postmaster.pid before it ends.
  const isDown = async () =>
    !worksIn(postmaster.id, data) ||
    (leavesRemains && (await hasOnlyArchiverLeft(instance, postmaster)));
  const isDownAfter = (time: Duration, every = 10) =>
    becomesTrue(isDown, { limit: start + time - now(), signal: task.signal, every });

  const { foreign, replicas } = sendersToEnd(instance, postmaster.id, serverStatus, task);
  signalQuietly(postmaster.id, 'SIGINT');
  // The server would wait until they have its last record, and they may be far away. The next primary sends it.
  for (const id of replicas) if (worksIn(id, data)) signalQuietly(id, 'SIGTERM');
  instance.local.close();
  if (await isDownAfter(Math.min(timeout, FOREIGN_CLIENTS_MAX), 3)) return true;

  for (const { id, name } of foreign.filter(({ id }) => worksIn(id, data))) {
    task.say(`disconnecting a replication client that is delaying the shutdown: ${name || id}`);
    signalQuietly(id, 'SIGTERM');
  }
  // Commits on the new primary may wait until this server has started as its standby.
  const isAwaited = instance.invocation.action === 'start';
  if (await isDownAfter(isAwaited ? 0 : Math.min(timeout / 2, BACKLOG_MAX))) return true;

  // A kill would cut a file short in the archive. After SIGTERM the archiver completes its file, and begins no other.
  const archiver = backgroundProcessOf(postmaster.id, 'archiver');
  if (archiver !== undefined) {
    if (await valueAfterReload(instance, 'archive_library'))
      task.say(
        'waiting for the archiver, because koi cannot archive the remaining WAL itself when archive_library is set',
      );
    else signalQuietly(archiver.id, 'SIGTERM');
  }
  return await isDownAfter(timeout);
}

/**
 * Stops the server by a fast shutdown, and kills it if that takes longer than `stop` allows. With `leavesRemains`, it
 * returns as soon as only the archiver still works.
 */
export async function stopServer(instance: Instance, stop: Stop, task: Task): Promise<void> {
  const { run, places, data } = instance;
  // systemd may restart a server that it has started.
  if (!run.has('up') && places.unit !== '') await task.asRoot('begin-unit-stop', places.unit);
  run.remove('up');
  const { postmaster } = instance;
  if (postmaster !== undefined) {
    const isDown = await shutDown(instance, postmaster, stop, task);
    if (isDown && worksIn(postmaster.id, data)) return;
    if (!isDown)
      task.say(`the server did not stop within ${stop.timeout} ms, so koi is killing it`);
  }
  await killServer(instance, task);
  // The script takes the file for a running server, and would start the agent for each status.
  if (instance.postmaster === undefined) await removePidFile(instance);
}

/** Stops the server, if it runs, before a rewind or a copy. It is killed after a minute. */
export async function stopForRepair(instance: Instance, task: Task): Promise<void> {
  if (instance.postmaster === undefined) return;
  await stopServer(
    instance,
    { timeout: REPAIR_STOP_MAX, serverStatus: await instance.tryServerStatus() },
    task,
  );
}

/** Removes postmaster.pid. A killed server leaves that file, and another process may have its process id by now. */
export async function removePidFile(instance: Instance): Promise<void> {
  await rm(pidFileOf(instance.data), { force: true });
}

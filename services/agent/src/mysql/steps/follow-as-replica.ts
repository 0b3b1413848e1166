// Makes a read replica follow the primary. No commit depends on it, so it need not execute its relay log first, which
// would end its delay or its pause: it deletes that log, and fetches the same transactions from the primary.

import type { Source } from '../../core/synchronous/facts/snapshot.ts';
import type { Task } from '../../io/database.ts';
import { fateAtReplicaChange } from '../core/relay-log-fate.ts';
import type { MysqlInstance } from '../server/instance.ts';
import type { ServerStatus } from '../server/questions.ts';
import { isPaused, notePause } from '../server/replay-pause.ts';
import type { MysqlServer } from './flavor.ts';
import { hasExecutedAll, STOP_MAX } from './relay-log.ts';

async function stopReceiver(instance: MysqlInstance): Promise<void> {
  const { channel } = await instance.serverStatus();
  if (channel !== undefined && channel.receives !== 'no')
    await instance.execute([`stop ${instance.dialect.replica} io_thread`], STOP_MAX);
}

/**
 * Makes a read replica stop receiving from its source. It keeps the state of its SQL thread, and its relay log, which
 * may be the last copy of the primary's transactions.
 */
export async function leaveSource(server: MysqlServer, task: Task): Promise<void> {
  const { instance } = server;
  await stopReceiver(instance);
  const serverStatus = await instance.serverStatus();
  const pauses = isPaused(instance, serverStatus);
  if ((pauses || instance.delay > 0) && !hasExecutedAll(instance, serverStatus)) {
    await notePause(instance, pauses);
    instance.flags.set('isChangingSource', true);
    await server.keepRelayLog(task);
  }
  if (instance.flags.get('isChangingSource') && !pauses && serverStatus.channel !== undefined)
    await instance.execute([`start ${instance.dialect.replica} sql_thread`]);
  instance.flags.set('source', undefined);
  instance.flags.set('isChangingSource', false);
}

/**
 * Whether a read replica's next transactions are only in its relay log, because the binary log of `host` begins later.
 * A primary that was copied lately has no older log.
 */
export async function needsRelayLog(
  server: MysqlServer,
  serverStatus: ServerStatus,
  host: string,
): Promise<boolean> {
  const { instance } = server;
  if (hasExecutedAll(instance, serverStatus) || serverStatus.channel?.executeError !== undefined)
    return false;
  const { executed } = instance.progressOf(serverStatus);
  return !(await (await instance.openPeer(host)).use((peer) => server.hasLogAfter(peer, executed)));
}

/**
 * Deletes a read replica's relay log and makes it follow the source as `user`, with its delay and any pause. Does
 * nothing while it needs its relay log, or has executed something that the primary lacks.
 */
export async function connectAsReplica(
  server: MysqlServer,
  { host, epoch }: Source,
  user: string,
  task: Task,
): Promise<void> {
  const { instance } = server;
  const { flags, dialect, delay } = instance;
  const [serverStatus, primary] = [await instance.serverStatus(), await instance.peerStatus(host)];
  const { executed } = instance.progressOf(serverStatus);
  const isNeeded = await needsRelayLog(server, serverStatus, host);
  if (fateAtReplicaChange(dialect.gtids, { executed, primary, isNeeded }) === 'keep') return;
  const failure = serverStatus.channel?.executeError;
  if (failure !== undefined) {
    task.say(`cannot execute the relay log, so it will be fetched from ${host} again: ${failure}`);
    flags.set('refetchedAt', executed);
  }
  const own = instance.role?.own ?? dialect.gtids.lastOf(executed, serverStatus.writer);
  // No other host has to give it anything back after a power cut.
  await instance.changeRole({ own, source: '' });
  // The primary may be far away, and somebody may have paused this server meanwhile.
  const staysPaused = isPaused(instance, await instance.serverStatus());
  await notePause(instance, staysPaused);
  flags.set('isChangingSource', true);
  flags.set('source', undefined);
  flags.set('isRelayLogComplete', false);
  await stopReceiver(instance);
  await server.forgetSource(task);
  const address = instance.addressOf(host);
  flags.set('source', { host, address, epoch });
  await server.startFollowing(
    { address, user, source: primary },
    // The replay has continued until a moment ago.
    instance.progressOf(await instance.serverStatus()).executed,
    { delay, isPaused: staysPaused },
  );
  flags.set('isChangingSource', false);
}

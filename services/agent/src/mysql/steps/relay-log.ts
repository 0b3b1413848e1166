// Stops a standby's receiving, and executes the rest of its relay log. That must precede a change of the source, which
// deletes the relay log: a standby confirms a commit as soon as it is in that log.
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { becomesTrue, now } from '../../io/waiting.ts';
import type { Execution } from '../core/relay-log-fate.ts';
import type { MysqlInstance } from '../server/instance.ts';
import type { ServerStatus } from '../server/questions.ts';
import { endBlockingClients } from './clients.ts';
import type { MysqlServer } from './flavor.ts';

/** The timeout for stopping replication. MariaDB first contacts its source, which may be dead. */
export const STOP_MAX: Duration = 8_000;

/** The interval at which koi looks for clients that block the replay. A replay that is not blocked reacts sooner. */
const UNBLOCK_EVERY: Duration = 200;

/** Whether the server has executed every transaction that it has received. */
export function hasExecutedAll(instance: MysqlInstance, serverStatus: ServerStatus): boolean {
  const { executed, received } = instance.progressOf(serverStatus);
  return instance.contains(executed, received);
}

/**
 * Flags the relay log as incomplete, and logs why. The standby may lack commits that it has confirmed, so it does not
 * seal until it has fetched them again (D3).
 */
export function distrustRelayLog({ flags }: MysqlInstance, why: string, task: Task): void {
  task.say(`cannot execute the relay log, so it will be fetched from the primary again: ${why}`);
  flags.set('isRelayLogComplete', false);
}

/**
 * Whether an incomplete relay log must be deleted before the server can fetch its transactions again: true for a read
 * replica, a delayed server, or one with unexecuted transactions. With stopped threads a read replica would count as
 * paused, and a delay would never end.
 */
export function relayLogBlocksFetch(instance: MysqlInstance, serverStatus: ServerStatus): boolean {
  return (
    instance.isReadReplica ||
    Boolean(serverStatus.channel?.delay) ||
    !hasExecutedAll(instance, serverStatus)
  );
}

/**
 * Makes a standby stop receiving from its source, and ends any delay. It continues to execute its relay log, even if
 * somebody has stopped that.
 */
export async function stopReceiving(server: MysqlServer, task: Task): Promise<void> {
  const { instance } = server;
  const { replica } = instance.dialect;
  if ((await instance.serverStatus()).channel?.delay) {
    task.say('turning off the replication delay, because a standby must be able to take over');
    await server.endDelay(task);
  }
  const { channel } = await instance.serverStatus();
  if (channel !== undefined && channel.receives !== 'no') {
    // Once both threads have stopped, MariaDB would delete the relay log when one of them starts.
    if (!channel.executes) await instance.execute([`start ${replica} sql_thread`]);
    await instance.execute([`stop ${replica} io_thread`], STOP_MAX);
  }
  instance.flags.set('source', undefined);
  const serverStatus = await instance.serverStatus();
  if (serverStatus.channel?.executes === false && !hasExecutedAll(instance, serverStatus))
    await server.executeRelayLog(serverStatus, task);
}

/**
 * Waits up to `limit` for the standby to execute its relay log, and kills the clients if one blocks that, as a dump
 * does. Returns `done`, `stuck` if the SQL thread has stopped, or `busy` if the time is up.
 */
export async function awaitExecution(
  instance: MysqlInstance,
  limit: Duration,
  task: Task,
): Promise<Execution> {
  let result: Execution = 'busy';
  let unblockAt = now() + UNBLOCK_EVERY;
  const isOver = async () => {
    const serverStatus = await instance.serverStatus();
    if (hasExecutedAll(instance, serverStatus)) result = 'done';
    else if (!serverStatus.channel?.executes) result = 'stuck';
    else if (now() > unblockAt) {
      await endBlockingClients(instance, task);
      unblockAt = now() + UNBLOCK_EVERY;
    }
    return result !== 'busy';
  };
  await becomesTrue(isOver, { limit, signal: task.signal, every: 10 });
  return result;
}

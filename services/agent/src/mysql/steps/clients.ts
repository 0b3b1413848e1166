// Ends the connections of clients.

import { messageOf } from '@koi/lib/base/caught-error';
import type { Task } from '../../io/database.ts';
import type { MysqlInstance } from '../server/instance.ts';
import {
  type Connection,
  connectionsOf,
  isClient,
  isReplicationThread,
  waitsForLock,
  waitsForStandby,
  writersOf,
} from '../server/questions.ts';
import { isServerError, type MysqlSession } from '../server/session.ts';

/** Returns the server's client connections, without this agent's two kept sessions. */
export async function clientsOf(instance: MysqlInstance, session: MysqlSession) {
  const own = [instance.stepSession.latest?.id, instance.statusSession.latest?.id];
  return (await connectionsOf(session)).filter((one) => isClient(one) && !own.includes(one.id));
}

/**
 * Kills the client connections, except those for which `stays` is true. That includes sessions left by an interrupted
 * step. A connection that waits for a standby stays too: other commits wait with it, and would return without a
 * confirmation.
 */
export async function endClients(
  instance: MysqlInstance,
  stays?: (connection: Connection) => boolean,
  kept = instance.stepSession,
): Promise<void> {
  const session = await kept.get();
  for (const one of await clientsOf(instance, session))
    if (!waitsForStandby(one) && !stays?.(one)) await session.kill(`${one.id}`);
}

/**
 * Whether one of these replication threads waits for a row lock, which has no state in the process list. True if the
 * server refuses the query, since the takeover comes first (T2).
 */
async function waitsForRow(
  session: MysqlSession,
  threads: readonly Connection[],
  task: Task,
): Promise<boolean> {
  const slow = threads.filter(({ time, state }) => time > 1n && /row/i.test(state));
  if (slow.length === 0) return false;
  const waits = ({ id, state }: { id: bigint; state: string }) =>
    state === 'LOCK WAIT' && slow.some((one) => one.id === id);
  try {
    return (await writersOf(session)).some(waits);
  } catch (error) {
    if (!isServerError(error)) throw error;
    task.say(`assuming that replication is waiting for a row lock: ${messageOf(error)}`);
    return true;
  }
}

/** Kills all client connections if the standby's replay waits for a lock, as during a dump. */
export async function endBlockingClients(instance: MysqlInstance, task: Task): Promise<void> {
  const session = await instance.stepSession.get();
  const threads = (await connectionsOf(session)).filter(isReplicationThread);
  if (!threads.some(waitsForLock) && !(await waitsForRow(session, threads, task))) return;
  task.say('disconnecting the clients whose locks are blocking this standby');
  await endClients(instance);
}

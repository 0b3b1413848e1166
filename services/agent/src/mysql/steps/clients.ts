// Ends the connections of clients.

import { messageOf } from '@koi/lib/base/caught-error';
import type { Task } from '../../io/database.ts';
import type { MysqlInstance } from '../server/instance.ts';
import {
  type Connection,
  connectionsOf,
  isClient,
  isSystem,
  waitsForLock,
  waitsForStandby,
  writersOf,
} from '../server/questions.ts';
import { isAnswer, type MysqlSession } from '../server/session.ts';

export async function clientsOf(instance: MysqlInstance, session: MysqlSession) {
  const own = [instance.steps.latest?.id, instance.looks.latest?.id];
  return (await connectionsOf(session)).filter((one) => isClient(one) && !own.includes(one.id));
}

/**
 * Also those that an interrupted step has left. One that waits for a standby stays: other commits wait with it, and
 * would return without a confirmation.
 */
export async function endClients(
  instance: MysqlInstance,
  stays?: (connection: Connection) => boolean,
  kept = instance.steps,
): Promise<void> {
  const session = await kept.get();
  for (const one of await clientsOf(instance, session))
    if (!waitsForStandby(one) && !stays?.(one)) await session.kill(`${one.id}`);
}

/** The wait for a row's lock has no state of its own. If the server cannot tell, the takeover comes first (T2). */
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
    if (!isAnswer(error)) throw error;
    task.say(`assumes that the replay waits for the lock of a row: ${messageOf(error)}`);
    return true;
  }
}

/** Ends them if the standby waits for a lock, as during a dump. */
export async function endBlockingClients(instance: MysqlInstance, task: Task): Promise<void> {
  const session = await instance.steps.get();
  const threads = (await connectionsOf(session)).filter(isSystem);
  if (!threads.some(waitsForLock) && !(await waitsForRow(session, threads, task))) return;
  task.say('ends the clients for whose locks this standby waits');
  await endClients(instance);
}

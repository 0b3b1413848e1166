// Ends the connections of clients.
import {
  type Connection,
  connectionsOf,
  isReplica,
  waitsForStandby,
} from '../server/server-look.ts';
import type { SqlInstance } from '../server/sql-instance.ts';
import type { SqlSession } from '../server/sql-session.ts';

/** The other hosts' agents can only look. */
const CLIENTS = `command <> 'Daemon' and user not in ('system user', 'event_scheduler')
  and (user <> 'koi' or host like 'localhost%')`;

export async function clientsOf(instance: SqlInstance, session: SqlSession) {
  const own = [instance.steps.id, instance.looks.id];
  const connections = await connectionsOf(session, instance.dialect, CLIENTS);
  return connections.filter((one) => !own.includes(one.id) && !isReplica(one));
}

/**
 * Also those that an interrupted step has left. One that waits for a standby stays: other commits wait with it, and
 * would return without a confirmation.
 */
export async function endClients(
  instance: SqlInstance,
  stays?: (connection: Connection) => boolean,
  kept = instance.steps,
): Promise<void> {
  const session = await kept.get();
  for (const one of await clientsOf(instance, session))
    if (!waitsForStandby(one) && !stays?.(one)) await session.kill(`${one.id}`);
}

/** Whether the execution of the relay log waits for a lock, as during a dump. */
export async function isExecutionBlocked(
  instance: SqlInstance,
  session: SqlSession,
): Promise<boolean> {
  const condition = `user = 'system user' and (state like 'Waiting for%lock%'
    or id in (select trx_mysql_thread_id from information_schema.innodb_trx where trx_state = 'LOCK WAIT'))`;
  return (await connectionsOf(session, instance.dialect, condition)).length > 0;
}

/** Ends them if the standby waits for a lock. Resolves with whether it does. */
export async function endBlockingClients(instance: SqlInstance): Promise<boolean> {
  // The list of transactions is not renewed while it is read often, so a long change of rows counts too.
  const condition =
    "user = 'system user' and (state like 'Waiting for%lock%' or time > 1 and state like '%row%')";
  const isBlocked =
    (await connectionsOf(await instance.steps.get(), instance.dialect, condition)).length > 0;
  if (isBlocked) await endClients(instance);
  return isBlocked;
}

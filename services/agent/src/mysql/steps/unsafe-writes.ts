// A write to a table without transactions cannot be rolled back. If its client is killed, it stays half done, and the
// standbys stop at it. So a planned demotion lets it end.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { Declined, type Task } from '../../io/database.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { mayBeWriting } from '../core/slow-work.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { unsafeTableInUse } from '../server/table-survey.ts';
import { clientsOf, endClients } from './clients.ts';

/**
 * The time for which a switchover waits for such a write. Clients would wait for a longer statement twice: the next
 * primary has to execute it, too.
 */
const STATEMENT_MAX: Duration = 500;

/**
 * Returns a non-transactional table that is in use and all clients that may be writing, or undefined if either is
 * absent. The server does not show which of the writers uses the table.
 */
async function unsafeWrites(instance: MysqlInstance) {
  const session = await instance.statusSession.get();
  const writers = (await clientsOf(instance, session)).filter(
    (one) => one.user !== 'koi' && mayBeWriting(one),
  );
  const table = writers.length > 0 ? await unsafeTableInUse(session) : undefined;
  return table === undefined ? undefined : { table, writers };
}

/**
 * Whether all running writes would be rolled back if their clients were killed: no non-transactional table is known or
 * being written. False after an error, which must not fail a demotion, since koi would then kill the server.
 */
export async function areWritesRevocable(instance: MysqlInstance, task: Task): Promise<boolean> {
  try {
    return instance.tables.unsafe.length === 0 && (await unsafeWrites(instance)) === undefined;
  } catch (error) {
    task.say(
      `letting running writes finish, because koi cannot tell which tables they use: ${messageOf(error)}`,
    );
    return false;
  }
}

/**
 * Rejects with `Declined` if a statement that may be writing to a non-transactional table does not end within a moment.
 */
export async function declineDuringUnsafeWrite(
  instance: MysqlInstance,
  { signal }: Task,
): Promise<void> {
  let { table, writers = [] } = (await unsafeWrites(instance)) ?? {};
  if (table === undefined) return;
  const haveEnded = async () => {
    const left = (await unsafeWrites(instance))?.writers ?? [];
    writers = writers.filter(({ id, info }) =>
      left.some((one) => one.id === id && one.info === info),
    );
    return writers.length === 0;
  };
  if (await becomesTrue(haveEnded, { limit: STATEMENT_MAX, signal, every: 20 })) return;
  throw new Declined(
    `connection ${writers[0]?.id} may be changing ${table}, which does not support rollback: ` +
      'try again when its statement has finished',
  );
}

/**
 * Kills the client connections, except koi's and those that may be writing to a non-transactional table. While
 * `read_only` waits, only a session that has locked its tables can begin a write.
 */
export async function endAllButUnsafeWriters(instance: MysqlInstance): Promise<void> {
  const isInUse = (await unsafeTableInUse(await instance.statusSession.get())) !== undefined;
  await endClients(
    instance,
    (one) => one.user === 'koi' || (isInUse && mayBeWriting(one)),
    instance.statusSession,
  );
}

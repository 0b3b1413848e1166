// Backups and reports give way to a change of roles (T2). Which client holds a lock is not known without the
// performance schema, so all of them are disconnected.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { pause } from '../../io/waiting.ts';
import { type Connection, connectionsOf } from '../server/server-look.ts';
import type { SqlInstance } from '../server/sql-instance.ts';
import { endClients } from './clients.ts';

/** A statement that is not blocked ends sooner. */
const lookEvery: Duration = 200;

const OWN = "user = 'system user' or user = 'koi' and host like 'localhost%'";

/** A statement of koi may also wait for a thread of the replication, and that for a lock. */
async function isHeldUp({ looks, dialect }: SqlInstance): Promise<boolean> {
  const session = await looks.get();
  const own = await connectionsOf(session, dialect, OWN);
  return (
    own.some(
      ({ id, user, command }) => user === 'koi' && command === 'Query' && id !== session.id,
    ) && own.some(({ state }) => /^Waiting for .*(lock|flush)$/.test(state))
  );
}

/** Ends the clients whenever a statement of `work` waits for a lock. */
export async function withRightOfWay<Value>(
  instance: SqlInstance,
  task: Task,
  work: () => Promise<Value>,
  endOthers = () => endClients(instance, isOwn, instance.looks),
): Promise<Value> {
  const end = new AbortController();
  const signal = AbortSignal.any([end.signal, task.signal]);
  const watch = async () => {
    for (;;) {
      await pause(lookEvery, signal);
      if (!(await isHeldUp(instance)) || signal.aborted) continue;
      task.say('ends the clients for whose locks koi waits');
      await endOthers();
    }
  };
  const watching = watch().catch((error) => {
    if (!signal.aborted) task.say(`cannot end the clients that hold locks: ${messageOf(error)}`);
  });
  try {
    return await work();
  } finally {
    end.abort();
    await watching;
  }
}

function isOwn({ user }: Connection): boolean {
  return user === 'koi';
}

/**
 * For a primary whose commits wait. In MariaDB, a client that is killed just as it begins to commit may let others
 * return as confirmed. So there only the statements of backups are ended, which commit nothing.
 */
export async function endBackups(instance: SqlInstance): Promise<void> {
  const { looks, dialect } = instance;
  if (dialect.name === 'MySQL') return await endClients(instance, isOwn, looks);
  const session = await looks.get();
  const condition = "user <> 'koi' and info rlike '^(flush|backup|lock) '";
  for (const { query } of await connectionsOf(session, dialect, condition))
    await session.kill(`query id ${query}`);
}

// Backups and reports give way to a change of roles (T2). Which client holds a lock is not known without the
// performance schema, so all of them are disconnected.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { pause } from '../../io/waiting.ts';
import type { MysqlInstance } from '../server/instance.ts';
import {
  type Connection,
  connectionsOf,
  isReplicationThread,
  statementsOf,
  waitsForLock,
} from '../server/questions.ts';
import { endClients } from './clients.ts';

/** The interval at which koi checks whether its statement is blocked. A statement that is not blocked ends sooner. */
const LOCK_CHECK_INTERVAL: Duration = 200;

/** Whether a running statement of koi waits for a lock, or may be waiting for a replication thread that does. */
async function isHeldUp({ statusSession }: MysqlInstance): Promise<boolean> {
  const session = await statusSession.get();
  const all = await connectionsOf(session);
  const own = all.filter(
    (one) =>
      isOwn(one) &&
      one.host.startsWith('localhost') &&
      one.command === 'Query' &&
      one.id !== session.id,
  );
  return own.length > 0 && [...own, ...all.filter(isReplicationThread)].some(waitsForLock);
}

/**
 * Runs `work` and returns its result. Whenever one of its statements waits for a lock, calls `endOthers`, which by
 * default kills the clients.
 */
export async function withRightOfWay<Value>(
  instance: MysqlInstance,
  task: Task,
  work: () => Promise<Value>,
  endOthers = () => endClients(instance, isOwn, instance.statusSession),
): Promise<Value> {
  const end = new AbortController();
  const signal = AbortSignal.any([end.signal, task.signal]);
  const watch = async () => {
    for (let hasSaid = false; ;) {
      await pause(LOCK_CHECK_INTERVAL, signal);
      if (!(await isHeldUp(instance)) || signal.aborted) continue;
      if (!hasSaid) task.say('disconnecting the clients whose locks are blocking koi');
      hasSaid = true;
      await endOthers();
    }
  };
  const watching = watch().catch((error) => {
    if (!signal.aborted)
      task.say(`cannot disconnect the clients that hold locks: ${messageOf(error)}`);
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
 * Ends the backups on a primary whose commits wait. In MySQL it kills the clients. In MariaDB, a client that is killed
 * just as it begins to commit may let others return as confirmed. So there it kills only waiting FLUSH, BACKUP and LOCK
 * statements, which commit nothing.
 */
export async function endBackups(instance: MysqlInstance): Promise<void> {
  const { statusSession, dialect } = instance;
  if (dialect.name === 'MySQL') return await endClients(instance, isOwn, statusSession);
  const session = await statusSession.get();
  for (const one of await statementsOf(session))
    if (!isOwn(one) && /^(flush|backup|lock) /i.test(one.info) && waitsForLock(one))
      await session.kill(`query id ${one.query}`);
}

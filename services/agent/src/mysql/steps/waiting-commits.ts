// Ends commits that would wait for ever. With `strict`, they may wait for the very standby that needs a copy, while the
// copy waits for them. So their clients lose their connections, and then the commits end without a confirmation.
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { isReleaseStillSafe } from '../core/chore-rules.ts';
import type { MysqlInstance } from '../server/instance.ts';
import {
  type Connection,
  connectionsOf,
  isStalled,
  type ServerStatus,
  waitsForStandby,
} from '../server/questions.ts';
import type { MysqlSession } from '../server/session.ts';
import { reservedUsers } from './accounts.ts';
import { endClients } from './clients.ts';

const CLOSE_MAX: Duration = 2_000;
const DAY: Duration = 86_400_000;

/** Whether one of the connections is a synchronous standby's, which uses an account koi-HOST. */
export function hasSynchronousStandby(
  { invocation }: MysqlInstance,
  connections: readonly Connection[],
): boolean {
  const reserved = reservedUsers(invocation);
  return connections.some(({ user }) => reserved.includes(user));
}

/** Whether commits are stalled while no synchronous standby is connected that could confirm them. */
export function waitsWithoutSynchronousStandby(
  instance: MysqlInstance,
  connections: readonly Connection[],
): boolean {
  return !hasSynchronousStandby(instance, connections) && connections.some(isStalled);
}

interface WaitingServer {
  readonly instance: { serverStatus(): Promise<Pick<ServerStatus, 'logged'>> };
  releaseCommits(connections: readonly Connection[]): Promise<void>;
}

/**
 * Lets the waiting commits return as confirmed, since a standby has the binary log up to `received`. Does nothing if
 * the log has grown since.
 */
export async function releaseReceived(
  server: WaitingServer,
  received: Pick<ServerStatus, 'logged'>,
  connections: readonly Connection[],
): Promise<void> {
  if (isReleaseStillSafe(received.logged, (await server.instance.serverStatus()).logged))
    await server.releaseCommits(connections);
}

/**
 * Blocks new writes, kills the clients including those whose commits wait, and runs `meanwhile` before it allows writes
 * again. No client that has begun a write gets an answer. Skips the kills and `meanwhile` if its lock request is not
 * seen waiting in time.
 */
export async function withoutWriters(
  instance: MysqlInstance,
  meanwhile: (session: MysqlSession) => Promise<void>,
  task: Task,
): Promise<void> {
  task.say(
    'disconnecting the clients: ' +
      "their commits are waiting for a standby, and the standby's copy is waiting for those commits",
  );
  await (await instance.openLocal()).use(async (session) => {
    const connections = () => connectionsOf(session);
    const gate = await instance.openLocal();
    try {
      // This lock keeps new writers out even while it waits for the commits. The kill below ends it.
      await gate.run('set lock_wait_timeout = 86400');
      void gate.run('flush tables with read lock', DAY).catch(() => {});
      const isClosed = async () =>
        (await connections()).some(
          ({ id, state }) => id === gate.id && /^Waiting for .* lock$/.test(state),
        );
      if (!(await becomesTrue(isClosed, { limit: CLOSE_MAX, signal: task.signal, every: 10 })))
        return;
      // In MariaDB, one commit waits on behalf of the others, which have to be killed first.
      await endClients(instance, ({ user }) => user === 'koi');
      for (const { id } of (await connections()).filter(waitsForStandby))
        await session.kill(`${id}`);
      await meanwhile(session);
    } finally {
      await session.kill(`${gate.id}`).finally(() => gate.close());
    }
  });
}

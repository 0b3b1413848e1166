// Keeps a demotion from killing a client that waits for disk space, and so has written half an event to the binary log.
// MariaDB would continue its log after that half, and no standby could read past it. The death of the whole server does
// no such harm.
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../../io/database.ts';
import { findFullDirectory } from '../../io/disk-probe.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { slowCommits } from '../core/slow-work.ts';
import { logDirectoryOf } from '../server/data-facts.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { waitsForRoom, waitsForStandby } from '../server/questions.ts';
import { clientsOf } from './clients.ts';

/** Whether the file system of the binary logs is full. */
export async function isLogDiskFull(instance: MysqlInstance): Promise<boolean> {
  return (await findFullDirectory([logDirectoryOf(instance)])) !== undefined;
}

/**
 * Waits up to `limit` for slow commits to end, so that killing the clients cannot damage the binary log. Rejects if a
 * client may still be waiting for disk space.
 */
export async function awaitLogWriters(
  instance: MysqlInstance,
  limit: Duration,
  { signal }: Task,
): Promise<void> {
  const isFull = await isLogDiskFull(instance);
  let slow: readonly bigint[] | undefined;
  const haveEnded = async () => {
    const all = await clientsOf(instance, await instance.stepSession.get());
    // On a full disk, any statement may begin to wait before it is killed.
    if (all.some((one) => waitsForRoom(one) || (isFull && one.info !== '')))
      throw new Error('a statement is waiting for disk space');
    slow = slowCommits(all, slow);
    // If a commit waits for a standby, the others wait for that commit, and not for the disk.
    return all.some(waitsForStandby) || slow.length === 0;
  };
  if (!(await becomesTrue(haveEnded, { limit, signal, every: 50 })))
    throw new Error('a commit is stuck, which can happen after the disk has been full');
}

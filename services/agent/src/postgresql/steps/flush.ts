// Makes a checkpoint before a shutdown, so that the shutdown has little left to write.
import type { Duration } from '@koi/lib/base/time';
import { howToAccept } from '../../core/rules/accepted-losses.ts';
import { Declined, type Task } from '../../io/database.ts';
import { becomesTrue, unlessAborted } from '../../io/waiting.ts';
import { risksIn } from '../server/found-risks.ts';
import type { Instance } from '../server/instance.ts';
import { booleanFrom } from '../server/questions.ts';

/** Whether the checkpointer sleeps: between two checkpoints, or within one that is spread over time. */
const CHECKPOINTER_RESTS = booleanFrom(`exists (select from pg_stat_activity
  where backend_type = 'checkpointer' and wait_event ~* '^(CheckpointerMain|CheckpointWriteDelay)')`);

/** Runs CHECKPOINT while clients still work, so that a shutdown has little left to write. Rejects after `limit`. */
export async function flush(instance: Instance, limit: Duration, { signal }: Task): Promise<void> {
  // Servers before PostgreSQL 19 write unlogged tables only when they stop.
  const statement = instance.places.version >= 19 ? 'checkpoint (flush_unlogged)' : 'checkpoint';
  const flushing = instance.withServer(limit, async (session) => {
    // The checkpoint continues. Its backend would not notice that koi has left, and each repetition would add one.
    await session.run(`set statement_timeout = ${Math.ceil(limit)}`);
    await session.run(statement);
  });
  await unlessAborted(flushing, signal);
}

/**
 * Waits until no fast checkpoint runs, then runs CHECKPOINT and resolves with undefined. Returns `early` instead if one
 * still runs after `limit`: the next would queue up, and seem twice as slow.
 */
export async function flushWhenIdle(
  instance: Instance,
  limit: Duration,
  task: Task,
): Promise<{ readonly finding: 'early' } | undefined> {
  const rests = () => instance.local.ask(CHECKPOINTER_RESTS);
  if (!(await becomesTrue(rests, { limit, signal: task.signal, every: 50 })))
    return { finding: 'early' };
  await flush(instance, limit, task);
  if (instance.invocation.action === 'before-demote') await declineIfLossy(instance);
  return undefined;
}

/** Declines a switchover that would destroy data. The leader knows only of what the last status has found. */
async function declineIfLossy({ data, places, settings }: Instance): Promise<void> {
  const accepted: readonly string[] = settings.mayLose;
  const risk = (await risksIn(data, places.version)).find(({ kind }) => !accepted.includes(kind));
  if (risk !== undefined)
    throw new Declined(`${risk.text}: ${risk.remedy}, ${howToAccept(risk.kind)}`);
}

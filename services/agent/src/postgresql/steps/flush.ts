// Makes a checkpoint before a shutdown, so that the shutdown has little left to write.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { howToAccept } from '../../core/rules/accepted-losses.ts';
import { Declined, type Task } from '../../io/database.ts';
import { becomesTrue, unlessAborted } from '../../io/waiting.ts';
import { uncopiedSlotWarning } from '../core/slot-rules.ts';
import { risksIn } from '../server/found-risks.ts';
import type { Instance } from '../server/instance.ts';
import { booleanFrom, FAILOVER_SLOTS } from '../server/questions.ts';

const SUCCESSOR_ANSWER_MAX: Duration = 2_000;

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
async function declineIfLossy(instance: Instance): Promise<void> {
  const { data, places, settings } = instance;
  const accepted: readonly string[] = settings.mayLose;
  const risk = (await risksIn(data, places.version)).find(({ kind }) => !accepted.includes(kind));
  if (risk !== undefined)
    throw new Declined(`${risk.text}: ${risk.remedy}, ${howToAccept(risk.kind)}`);
  if (!accepted.includes('logical-slots')) await declineIfSuccessorLacksSlots(instance);
}

async function declineIfSuccessorLacksSlots(instance: Instance): Promise<void> {
  const { successor } = instance.orders;
  const slots = await instance.local.ask(FAILOVER_SLOTS);
  if (successor === '' || slots.length === 0) return;
  const copies = await instance
    .withPeer(successor, SUCCESSOR_ANSWER_MAX, (session) => session.ask(FAILOVER_SLOTS))
    .catch((error) => {
      throw new Declined(
        `koi cannot see whether ${successor} has the failover slots: ${messageOf(error)}`,
      );
    });
  const warning = uncopiedSlotWarning(slots, new Map([[successor, copies]]));
  if (warning !== undefined) throw new Declined(warning);
}

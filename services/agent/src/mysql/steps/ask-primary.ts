// Asks the master's server whether it accepts writes, and whether this standby can follow it.

import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Findings } from '../../core/synchronous/facts/step.ts';
import type { Task } from '../../io/database.ts';
import { Refusal } from '../../io/repeated-probe.ts';
import { tellRule } from '../../io/rule-log.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { decideStandbyFate } from '../core/standby-fate-rules.ts';
import type { MysqlInstance } from '../server/instance.ts';
import type { Look } from '../server/questions.ts';
import { isPaused } from '../server/replay-pause.ts';
import type { MysqlServer } from './flavor.ts';
import { needsRelayLog } from './follow-as-replica.ts';
import { noteLostTable } from './postpone-copy.ts';
import { hasExecutedAll } from './relay-log.ts';

/**
 * Polls the master's server for the given time until it accepts writes, as a new primary does in a moment. Returns the
 * finding `follows` with its status as `primary` if it does, `early` if it is still read-only, and `refused` or
 * `silent` if it cannot be asked.
 */
export async function askPrimary(
  instance: MysqlInstance,
  patience: Duration,
  { signal }: Task,
): Promise<Findings & { readonly primary?: Look }> {
  const { master } = instance.invocation;
  if (master === undefined) return { finding: 'silent', detail: 'no other host is master' };
  let primary: Look | undefined;
  const takesWrites = async () => {
    primary = await instance.lookAtPeer(master.name);
    return !primary.isReadOnly;
  };
  try {
    const isPromoted = await becomesTrue(takesWrites, { limit: patience, signal, every: 10 });
    return isPromoted && primary ? { finding: 'follows', primary } : { finding: 'early' };
  } catch (error) {
    signal.throwIfAborted();
    return { finding: error instanceof Refusal ? 'refused' : 'silent', detail: messageOf(error) };
  }
}

/** Whether the standby's replay has failed again at a transaction that it has already fetched a second time. */
export function isBeyondRepair(instance: MysqlInstance, look: Look): boolean {
  const hasFailedBefore = instance.flags.get('refetchedAt') === instance.progressOf(look).executed;
  return hasFailedBefore && look.channel?.executeError !== undefined;
}

/**
 * Compares this standby with the primary, and returns whether it can follow or needs a copy (`diverged`, `removed`). If
 * the primary takes no writes within the given time, returns the finding of `askPrimary`.
 */
export async function compare(
  server: MysqlServer,
  patience: Duration,
  task: Task,
): Promise<Findings> {
  const { instance } = server;
  // Query this server before the primary, since both advance meanwhile.
  const look = await instance.look();
  const { primary, ...findings } = await askPrimary(instance, patience, task);
  if (primary === undefined) return findings;
  const { channel } = look;
  const { isReplica } = instance;
  const { executed, received } = instance.progressOf(look);
  // A read replica deletes its relay log.
  const counted = isReplica ? executed : received;
  const isContained = instance.contains(primary.logged, counted, primary.writer);
  const master = instance.invocation.master?.name ?? '';
  const { rule, move } = decideStandbyFate({
    isContained,
    isPaused: isPaused(instance, look),
    repeatedError: isBeyondRepair(instance, look) ? channel?.executeError : undefined,
    needsRelayLog: isContained && isReplica && (await needsRelayLog(server, look, master)),
    receiveError: channel?.receiveError?.text,
    lacksLog: channel?.receiveError?.number === instance.dialect.lacksLog,
    hasBacklog: !isReplica && !hasExecutedAll(instance, look),
  });
  if (move.finding === 'follows') return move;
  tellRule(task, rule, 'copy');
  await noteLostTable(instance, look, master);
  return move;
}

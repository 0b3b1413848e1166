// Asks the master's server whether it accepts writes, and whether this standby can follow it.

import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Findings } from '../../core/synchronous/facts/step.ts';
import type { Task } from '../../io/database.ts';
import { Refusal } from '../../io/repeated-probe.ts';
import { logRule } from '../../io/rule-log.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { decideStandbyFate } from '../core/standby-fate-rules.ts';
import type { MysqlInstance } from '../server/instance.ts';
import type { ServerStatus } from '../server/questions.ts';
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
  timeout: Duration,
  { signal }: Task,
): Promise<Findings & { readonly primary?: ServerStatus }> {
  const { master } = instance.invocation;
  if (master === undefined) return { finding: 'silent', detail: 'no other host is master' };
  let primary: ServerStatus | undefined;
  const takesWrites = async () => {
    primary = await instance.peerStatus(master.name);
    return !primary.isReadOnly;
  };
  try {
    const isPromoted = await becomesTrue(takesWrites, { limit: timeout, signal, every: 10 });
    return isPromoted && primary ? { finding: 'follows', primary } : { finding: 'early' };
  } catch (error) {
    signal.throwIfAborted();
    return { finding: error instanceof Refusal ? 'refused' : 'silent', detail: messageOf(error) };
  }
}

/** Whether the standby's replay has failed again at a transaction that it has already fetched a second time. */
export function isBeyondRepair(instance: MysqlInstance, serverStatus: ServerStatus): boolean {
  const hasFailedBefore =
    instance.flags.get('refetchedAt') === instance.progressOf(serverStatus).executed;
  return hasFailedBefore && serverStatus.channel?.executeError !== undefined;
}

/**
 * Compares this standby with the primary, and returns whether it can follow or needs a copy (`diverged`, `removed`). If
 * the primary takes no writes within the given time, returns the finding of `askPrimary`.
 */
export async function compareWithPrimary(
  server: MysqlServer,
  timeout: Duration,
  task: Task,
): Promise<Findings> {
  const { instance } = server;
  // Query this server before the primary, since both advance meanwhile.
  const serverStatus = await instance.serverStatus();
  const { primary, ...findings } = await askPrimary(instance, timeout, task);
  if (primary === undefined) return findings;
  const { channel } = serverStatus;
  const { isReadReplica } = instance;
  const { executed, received } = instance.progressOf(serverStatus);
  // A read replica deletes its relay log.
  const counted = isReadReplica ? executed : received;
  const isContained = instance.contains(primary.logged, counted, primary.writer);
  const master = instance.invocation.master?.name ?? '';
  const { rule, move } = decideStandbyFate({
    isContained,
    isPaused: isPaused(instance, serverStatus),
    repeatedError: isBeyondRepair(instance, serverStatus) ? channel?.executeError : undefined,
    needsRelayLog:
      isContained && isReadReplica && (await needsRelayLog(server, serverStatus, master)),
    receiveError: channel?.receiveError?.text,
    lacksLog: channel?.receiveError?.number === instance.dialect.lacksLog,
    hasBacklog: !isReadReplica && !hasExecutedAll(instance, serverStatus),
  });
  if (move.finding === 'follows') return move;
  logRule(task, rule, 'copy');
  await noteLostTable(instance, serverStatus, master);
  return move;
}

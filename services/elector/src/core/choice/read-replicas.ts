// D10: read replicas follow the master, but are chosen only if the loss of all other hosts' data was accepted.
import { isReadReplica, type Report, readReplicaStates } from '@koi/lib/protocol/report';
import type { Charter } from '../facts/charter.ts';
import { failedChecks, OWN_HISTORY_CHECK } from './failed-checks.ts';
import type { RuleInput } from './rule-input.ts';

/** Whether the charter has in-sync sets, and the runner is the only member of each. */
export function isOnlyMember(runner: string, { inSync }: Charter): boolean {
  return inSync.length > 0 && inSync.every(({ members }) => members.join() === runner);
}

/**
 * Whether a runner may not be master because it is a read replica. False if it is the only host in sync, since no other
 * host could be chosen then.
 */
export function isRejectedAsReplica(
  runner: string,
  report: Report | undefined,
  charter: Charter,
): boolean {
  return isReadReplica(report) && !isOnlyMember(runner, charter);
}

/**
 * Whether a read replica, or a host that doubts its own data (D15), is preparing to become master after an accepted
 * loss (D7). It becomes a standby only when it has learned of the decision, and has replayed what it has received.
 */
export function isCatchingUp(runner: string, { roster, charter, now }: RuleInput): boolean {
  const entry = roster.get(runner);
  if (!roster.heard(entry, now) || entry.report.state !== 'live') return false;
  const states = readReplicaStates(entry.report);
  const replays = states.every((state) => state === 'serving' || state === 'delayed');
  const isInDoubt = failedChecks(entry.report).some(({ name }) => name === OWN_HISTORY_CHECK);
  return (states.length > 0 || isInDoubt) && replays && isOnlyMember(runner, charter);
}

/** Returns a phrase such as "a read replica that is not ready", or undefined if the host is not a read replica. */
export function describeReplica(report: Report): string | undefined {
  const states = readReplicaStates(report);
  if (states.includes('paused')) return 'a read replica whose replay is paused until you resume it';
  if (states.includes('unready')) return 'a read replica that is not ready';
  return states.length > 0 ? 'a read replica' : undefined;
}

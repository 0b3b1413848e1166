// D10: read replicas follow the master, but are chosen only if the loss of all other hosts' data was accepted.
import { isReadReplica, type Report, readReplicaStates } from '@koi/lib/protocol/report';
import type { Charter } from '../facts/charter.ts';
import type { RuleInput } from './rule-input.ts';

export function isOnlyMember(runner: string, { inSync }: Charter): boolean {
  return inSync.length > 0 && inSync.every(({ members }) => members.join() === runner);
}

/** Whether a runner is rejected as a read replica. If it is the only host in sync, no other one could be chosen. */
export function onlyFollows(runner: string, report: Report | undefined, charter: Charter): boolean {
  return isReadReplica(report) && !isOnlyMember(runner, charter);
}

/**
 * Whether a read replica is on its way to the role after an accepted loss (D7). It becomes a standby only when it has
 * learned of that, and has replayed what it has received.
 */
export function isCatchingUp(runner: string, { roster, charter, now }: RuleInput): boolean {
  const entry = roster.get(runner);
  if (!roster.heard(entry, now) || entry.report.state !== 'live') return false;
  const states = readReplicaStates(entry.report);
  const replays = states.every((state) => state === 'serving' || state === 'delayed');
  return states.length > 0 && replays && isOnlyMember(runner, charter);
}

/** Why a host is not a standby, if it is a read replica. */
export function describeReplica(report: Report): string | undefined {
  const states = readReplicaStates(report);
  if (states.includes('paused')) return 'a read replica whose replay is paused until you resume it';
  if (states.includes('unready')) return 'a read replica that is not ready';
  return states.length > 0 ? 'a read replica' : undefined;
}

// The state that a read replica reports (D10).
import type { ReadReplicaState } from '@koi/lib/protocol/in-sync-set';
import type { Reports } from '../../facts/move.ts';
import { isNamedReplica } from '../../rules/read-replica.ts';
import { awaitsRewind, type Situation } from '../facts/agent-situation.ts';

/**
 * Returns the state that this host reports as a read replica. Undefined if the settings do not name it as one, or if it
 * has to become the first primary. The reports are those of the rule that has ended the status.
 */
export function replicaStateOf(
  situation: Situation,
  { checks = [] }: Reports = {},
): ReadReplicaState | undefined {
  const { invocation, server, data, clusterIdentity, repair } = situation;
  // The first primary has to be chosen, whatever it is meant to become.
  const isFirst = clusterIdentity === undefined && invocation.host === invocation.firstHost;
  if (!isNamedReplica(invocation) || isFirst) return undefined;
  if (server.kind === 'primary') return invocation.isPromoted ? 'serving' : 'unready';
  if (server.kind !== 'standby' || repair !== undefined || data.mark.state === 'none')
    return 'unready';
  if (server.isPaused) return 'paused';
  if (awaitsRewind(situation) || checks.some(({ result }) => result === 'failed')) return 'unready';
  return invocation.delay > 0 ? 'delayed' : 'serving';
}

// A master whose last standby has fallen behind stores how recent its data were then, and gets them onto its disk.
// After a restart, restarted-data.ts can so tell whether its files have all that this standby has.

import { lastOutcome } from '../../core/facts/call-memory.ts';
import { isMaster } from '../../core/facts/invocation.ts';
import { once } from '../../core/rules/rule-moves.ts';
import type { DiskPoint } from './disk-data.ts';
import {
  followersOf,
  hasOtherInSync,
  type RedisRule,
  type RedisSituation,
  replicaOf,
  savesDumps,
} from './situation.ts';
import type { Answering } from './snapshot.ts';
import { hasHadData } from './value.ts';

function isAlone(situation: RedisSituation<Answering>): boolean {
  return !hasOtherInSync(situation) && followersOf(situation).length === 0;
}

/**
 * Returns how recent the master's data were when it lost its last standby, for the value in the cluster. Undefined
 * while it has a standby, or until that point is determined.
 */
export function aloneAtOf(situation: RedisSituation<Answering>): DiskPoint | undefined {
  const { clusterValue, invocation } = situation;
  if (!isAlone(situation)) return undefined;
  const stored = clusterValue?.epoch === invocation.epoch ? clusterValue.aloneAt : undefined;
  return stored ?? lastOutcome(situation, 'find-point')?.point;
}

/**
 * Whether a standby that has had the data is left behind. A host that is copying the data does not count: it needs no
 * point, and a dump would delay it.
 */
function hasLeftStandby(situation: RedisSituation<Answering>): boolean {
  const { clusterValue, invocation } = situation;
  return invocation.members.some(
    (member) =>
      member.name !== invocation.host &&
      hasHadData(clusterValue, member.name) &&
      !invocation.readReplicas.includes(member.name) &&
      replicaOf(situation, member)?.isOnline !== false,
  );
}

export const NOTE_BEING_ALONE: RedisRule<Answering> = {
  name: 'note-being-alone',
  about:
    'A master whose last standby has fallen behind notes how far its data are, and saves them.',
  move: (situation) => {
    const { server } = situation;
    if (server.source !== undefined || !isMaster(situation) || !isAlone(situation))
      return undefined;
    const found = lastOutcome(situation, 'find-point');
    if (found !== undefined) {
      const isInAof = found.point?.aofPosition !== undefined;
      const needsDump = found.point && !isInAof && savesDumps(server) && server.hasKeys;
      return needsDump ? once(situation, { kind: 'save' }) : undefined;
    }
    // A dump that is under way was started before the point, and Redis would refuse a second one.
    const isDue = aloneAtOf(situation) === undefined && !server.isSaving;
    return isDue && hasLeftStandby(situation) ? once(situation, { kind: 'find-point' }) : undefined;
  },
};

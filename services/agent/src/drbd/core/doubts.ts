// Decides whether a host's copy of the volume is good enough to take over.
import { isWhole, NO_BASE } from './device-state.ts';
import { invitationIn } from './invitation.ts';
import { isUncomparedStandby } from './marks.ts';
import { type DrbdSituation, hasCopy, isAlone } from './snapshot.ts';

/** Why a whole copy may lack confirmed writes, or may not be what the master has written. */
export type Doubt = 'touched' | 'failed' | 'growing' | 'outdated' | 'crashed' | 'uncompared';

/** V13: the file system grows only after the volume, so it has none of the blocks that are still missing. */
function lacksOnlyNewBlocks({ device, marks }: DrbdSituation): boolean {
  return device?.disk === 'Inconsistent' && marks.includes('only-growing');
}

/** Whether this host's disk has a file system that could be mounted, although it may be old. */
export function hasWholeCopy(situation: DrbdSituation): boolean {
  const { device, marks, isCutOff } = situation;
  if (!hasCopy(situation) || device === undefined || marks.includes('stale') || isCutOff)
    return false;
  return isWhole(device) || lacksOnlyNewBlocks(situation);
}

/** V3: DRBD begins a generation on the disk that remains, so this one still worked after the other had failed. */
export function hasOutlastedPeer({ generation }: DrbdSituation): boolean {
  return generation !== undefined && generation.base !== NO_BASE;
}

/** Whether the cluster knows of a later master than the disk does, as after the restore of a snapshot. */
function missesLastMaster({ stamp, invocation, device }: DrbdSituation): boolean {
  const { epoch = 0 } = invitationIn(invocation.value) ?? {};
  return device?.role !== 'Primary' && stamp.last !== undefined && stamp.last.epoch < epoch;
}

/**
 * A host that is alone in sync has no doubt: nobody else has written since it did, or an administrator has accepted the
 * loss. DRBD calls a disk outdated if somebody has disconnected it by hand.
 */
export function doubtAbout(situation: DrbdSituation): Doubt | undefined {
  const { marks, device } = situation;
  if (isAlone(situation)) return undefined;
  if (marks.includes('touched')) return 'touched';
  if (marks.includes('failed')) return 'failed';
  if (lacksOnlyNewBlocks(situation)) return 'growing';
  if (device?.disk === 'Outdated') return 'outdated';
  // A disk is `Consistent` until it has been connected again.
  if (isUncomparedStandby(marks)) return device?.disk === 'Consistent' ? 'crashed' : 'uncompared';
  return marks.includes('unverified') && missesLastMaster(situation) ? 'uncompared' : undefined;
}

/** Whether this host's copy lacks no write of its time in sync. */
export function hasData(situation: DrbdSituation): boolean {
  return hasWholeCopy(situation) && doubtAbout(situation) === undefined;
}

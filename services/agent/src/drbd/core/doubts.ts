// Decides whether a host's copy of the volume is good enough to take over.
import { isComplete, NO_BASE } from './device-state.ts';
import { invitationIn } from './invitation.ts';
import { isUncomparedStandby } from './marks.ts';
import { type DrbdSituation, hasCopy, isAlone } from './snapshot.ts';

/** The reasons why a complete copy may lack confirmed writes, or may differ from what the master wrote. */
export type Doubt = 'touched' | 'failed' | 'growing' | 'outdated' | 'crashed' | 'uncompared';

/**
 * V13: whether the disk lacks only the blocks by which the volume has grown. The file system grows later, so it does
 * not use them yet.
 */
function lacksOnlyNewBlocks({ device, marks }: DrbdSituation): boolean {
  return device?.disk === 'Inconsistent' && marks.includes('only-growing');
}

/** Whether this host's disk has a file system that could be mounted, although it may be old. */
export function hasCompleteCopy(situation: DrbdSituation): boolean {
  const { device, marks, isCutOff } = situation;
  if (!hasCopy(situation) || device === undefined || marks.includes('stale') || isCutOff)
    return false;
  return isComplete(device) || lacksOnlyNewBlocks(situation);
}

/**
 * V3: whether this disk still worked after the other one had failed. DRBD then begins a new generation on the surviving
 * disk.
 */
export function hasOutlastedPeer({ generation }: DrbdSituation): boolean {
  return generation !== undefined && generation.base !== NO_BASE;
}

/** Whether the disk's stamp is from before the last master's epoch, for example because a snapshot was restored. */
function predatesLastMaster({ stamp, invocation, device }: DrbdSituation): boolean {
  const { epoch = 0 } = invitationIn(invocation.value) ?? {};
  return device?.role !== 'Primary' && stamp.last !== undefined && stamp.last.epoch < epoch;
}

/**
 * Returns why this host's copy cannot be trusted, or undefined if it can. The only host in sync is always trusted:
 * either nobody else has written since it did, or an administrator has accepted the loss. DRBD marks a disk as outdated
 * if somebody disconnects it by hand.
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
  return marks.includes('unverified') && predatesLastMaster(situation) ? 'uncompared' : undefined;
}

/** Whether this host's copy has every write that was confirmed while the host was in sync. */
export function hasData(situation: DrbdSituation): boolean {
  return hasCompleteCopy(situation) && doubtAbout(situation) === undefined;
}

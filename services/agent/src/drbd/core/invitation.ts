// The invitation is the value that the master stores in the cluster. It states the terms on which the standby may
// connect (V5).
import { JUST_CREATED } from '@koi/lib/services/drbd-volume';
import { type DeviceState, type Generation, isComplete, NO_BASE } from './device-state.ts';
import type { Mark } from './marks.ts';
import { type Owner, type OwnerRange, ownersIn, ownerText, rangesIn, rangeText } from './owners.ts';

/** A counter on the volume, which the master raises each second (V4). */
export interface Stamp {
  /** The epoch of the master that wrote it. */
  readonly epoch: number;
  readonly count: number;
}

export interface Invitation extends Generation {
  /** The epoch of the master that invites. */
  readonly epoch: number;
  /** The stamp's count when this generation began. */
  readonly count: number;
  /** The block of the volume that holds the stamp. */
  readonly block: number;
  readonly owners: readonly Owner[];
  readonly ranges: readonly OwnerRange[];
}

export function invitationText(invitation: Invitation): string {
  const { epoch, current, base, count, block, owners, ranges } = invitation;
  const terms = `epoch ${epoch} generation ${current} base ${base} count ${count} block ${block}`;
  return [terms, ...owners.map(ownerText), ...ranges.map(rangeText)].join(' ');
}

/** Parses the stored value, and ignores unknown words at its end. Returns undefined if no master has stored one yet. */
export function invitationIn(value: string): Invitation | undefined {
  const [, epoch, current, base, count, block] =
    /^epoch (\d+) generation (\w+) base (\w+) count (\d+) block (\d+)/.exec(value) ?? [];
  if (current === undefined || base === undefined) return undefined;
  const numbers = { epoch: Number(epoch), count: Number(count), block: Number(block) };
  return { ...numbers, current, base, owners: ownersIn(value), ranges: rangesIn(value) };
}

/** What a disconnected standby knows about its own copy. */
export interface Copy {
  readonly device: DeviceState;
  readonly generation: Generation;
  readonly stamp: Stamp;
  readonly marks: readonly Mark[];
}

/**
 * What a standby does about an invitation. It waits if the master has not yet noticed that it is alone. `whyFullCopy`
 * explains why all blocks have to be compared and copied.
 */
export type Answer = 'connect' | 'wait' | { readonly whyFullCopy: string };

/** Decides whether DRBD's record of the changed blocks is enough to bring this copy up to date. */
export function answerTo(invitation: Invitation, copy: Copy): Answer {
  const { device, generation, stamp, marks } = copy;
  const isStale = marks.includes('stale') || marks.includes('failed');
  if (invitation.base === NO_BASE) {
    // A disk is only `Consistent` after it was attached, and anything may have happened to it before that.
    const isUntouched = device.disk === 'UpToDate' && generation.base === NO_BASE && !isStale;
    return isUntouched && generation.current === invitation.current ? 'connect' : 'wait';
  }
  if (isStale) return { whyFullCopy: "its disk has failed, or differs from the master's disk" };
  if (marks.includes('touched'))
    return { whyFullCopy: 'its disk was mounted or changed without DRBD' };
  if (generation.current === JUST_CREATED) return 'connect';
  if (generation.base !== NO_BASE && isComplete(device))
    return {
      whyFullCopy: 'it has writes that the master does not have, and these are now being discarded',
    };
  if (generation.current !== invitation.base)
    return { whyFullCopy: 'its disk is not the copy that the master was last connected to' };
  // One stamp may have been in transit when the connection was lost.
  if (isComplete(device) && Math.abs(stamp.count - invitation.count) > 1)
    return { whyFullCopy: 'one of the disks was rolled back, for example to a snapshot' };
  return 'connect';
}

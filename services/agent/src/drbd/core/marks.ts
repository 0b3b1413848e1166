// The marks that a host keeps about its copy of the volume, and how they follow from the state in which it finds the
// disk.
import { JUST_CREATED } from '@koi/lib/services/drbd-volume';
import type { LastUse } from './device-state.ts';

/** The names of the files in which a host keeps these notes across boots. */
export const MARKS = [
  /** V3: the disk has failed or differs, so the peer may have confirmed writes that it lacks. */
  'stale',
  /** V3: a disk that was stale works again while nobody is master. An administrator may choose it. */
  'failed',
  /** V6: the disk was not detached cleanly, and has not been compared with the other one since. */
  'unverified',
  /** V10: this disk was the standby's when it was last written. This matters only together with `unverified`. */
  'was-standby',
  /** V12: somebody has used the disk without DRBD. */
  'touched',
  /** V12: DRBD's list of the changed blocks may be incomplete, and DRBD has not been told so yet. */
  'copy-all',
  /** V13: the last resync to this disk covered only the blocks by which the volume has grown. */
  'only-growing',
] as const;

export type Mark = (typeof MARKS)[number];

/** The marks to set or to remove, in this order. */
export type MarkChanges = Readonly<Partial<Record<Mark, boolean>>>;

/** A detached disk, as koi finds it. */
export interface FoundDisk extends LastUse {
  /** Compared with the last time that koi saw the disk at rest. Each mount and each repair changes this block. */
  readonly firstBlock: 'same' | 'changed' | 'unknown';
  /** According to that block, nobody had the file system mounted. */
  readonly isUnmounted: boolean;
}

export function isUncomparedStandby(marks: readonly Mark[]): boolean {
  return marks.includes('unverified') && marks.includes('was-standby');
}

/** Returns the marks to set or remove before a disk is attached, since attaching it clears DRBD's own flags. */
export function marksFor(disk: FoundDisk, marks: readonly Mark[]): MarkChanges {
  const { current, wasInUse, wasPrimary, firstBlock, isUnmounted } = disk;
  // The disk is new, so any marks describe its previous contents.
  if (current === JUST_CREATED) return Object.fromEntries(MARKS.map((mark) => [mark, false]));
  if (!wasInUse) {
    if (firstBlock === 'same') return {};
    return firstBlock === 'changed' ? { touched: true, 'copy-all': true } : { 'copy-all': true };
  }
  // A primary's first block is saved only after koi has cut its disk off, so nothing has been written since.
  if (wasPrimary && firstBlock === 'same') return {};
  // Mounting changes both disks before any other write does. So a disk that was never mounted has missed nothing.
  const wasIdle = firstBlock === 'same' && isUnmounted && !isUncomparedStandby(marks);
  return { 'was-standby': !wasPrimary && !wasIdle, unverified: true };
}

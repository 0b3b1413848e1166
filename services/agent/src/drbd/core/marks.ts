// What a host notes about its copy of the volume, and what it concludes from the state in which it finds the disk.
import { JUST_CREATED } from '@koi/lib/services/drbd-volume';
import type { LastUse } from './device-state.ts';

/** The names of the files in which a host keeps these notes across boots. */
export const MARKS = [
  /** V3: the disk has failed or differs, so the peer may have confirmed writes that it lacks. */
  'stale',
  /** V3: a disk that was stale works again while nobody is master. An administrator may choose it. */
  'failed',
  /** V6: the disk was not detached in order, and has not been compared with the other one since. */
  'unverified',
  /** V10: another host has been the one that wrote to it. This counts only together with `unverified`. */
  'was-standby',
  /** V12: somebody has used the disk without DRBD. */
  'touched',
  /** V12: DRBD's list of the changed blocks may be incomplete, and DRBD has not been told so yet. */
  'copy-all',
  /** V13: the copy that DRBD last began to this disk has only the blocks by which the volume has grown. */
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

/** Returns what has to be noted before a disk is attached, which clears DRBD's own flags. */
export function marksFor(disk: FoundDisk, marks: readonly Mark[]): MarkChanges {
  const { current, wasInUse, wasPrimary, firstBlock, isUnmounted } = disk;
  // All notes describe the previous contents.
  if (current === JUST_CREATED) return Object.fromEntries(MARKS.map((mark) => [mark, false]));
  if (!wasInUse) {
    if (firstBlock === 'same') return {};
    return firstBlock === 'changed' ? { touched: true, 'copy-all': true } : { 'copy-all': true };
  }
  // A primary's disk is at rest only after koi has cut it off.
  if (wasPrimary && firstBlock === 'same') return {};
  // A mount reaches both disks before any write does, so a disk without one has missed nothing.
  const wasIdle = firstBlock === 'same' && isUnmounted && !isUncomparedStandby(marks);
  return { 'was-standby': !wasPrimary && !wasIdle, unverified: true };
}

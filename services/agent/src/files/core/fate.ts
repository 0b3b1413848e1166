// R5: decides what happens to a file that a pass has removed or overwritten. The fact that the master lacks the file
// does not prove that the application has deleted it.
import type { WallTime } from '@koi/lib/base/time';
import { ALL, type Ancestor, type Mark } from './mark.ts';
import type { RawPath } from './paths.ts';

export const SOURCES = ['same-master', 'last-master', 'this-host', 'unknown'] as const;

/** What this host's files have in common with the master's, before a pass. */
export interface Shared {
  /**
   * Who was master when this host got the files. A master that has handed over all its files counts as `same-master`.
   */
  readonly source: (typeof SOURCES)[number];
  /**
   * The master has had every file that was on this host at this time. It is ALL if this host has followed the master
   * without interruption.
   */
  readonly until: WallTime;
  /** Whether the master is known to have lost none of those files, so that any missing one was removed on purpose. */
  readonly isProven: boolean;
}

export const NOTHING_SHARED: Shared = { source: 'unknown', until: 0, isProven: false };
export const ALL_SHARED: Shared = { source: 'same-master', until: ALL, isProven: true };

/** Finds the latest epoch from which the files of both hosts descend. */
export function sharedWith(mark: Mark, epoch: number, lineage: readonly Ancestor[]): Shared {
  if (mark.epoch === epoch) return { ...ALL_SHARED, until: mark.copiedAt };
  const last = { epoch: mark.epoch, until: mark.inherited ? ALL : mark.copiedAt };
  for (const own of [last, ...mark.lineage]) {
    const other = lineage.find((one) => one.epoch === own.epoch && one.epoch > 0);
    if (other === undefined) continue;
    const ofStandby = own === last && other.isHandedOver ? 'same-master' : 'last-master';
    const source = mark.inherited ? 'this-host' : ofStandby;
    return { source, until: Math.min(own.until, other.until), isProven: other.isProven };
  }
  return NOTHING_SHARED;
}

export interface Displaced {
  /**
   * Whether the file got its name or content after `Shared.until`. `with-directory` means that a directory above it has
   * changed since then, and may have been moved here. `maybe` means that nothing suggests a change, but koi could not
   * check.
   */
  readonly isLater: 'yes' | 'with-directory' | 'maybe' | 'no';
  /**
   * Who wrote the file. `foreign`: koi saw a program on this standby write it. `koi`: koi copied it, and nobody has
   * written it since. `copy`: it seems to be a copy, but only its dates show that. `earlier-copy`: the same, but it may
   * have been copied from a previous master.
   */
  readonly writer: 'foreign' | 'koi' | 'copy' | 'earlier-copy' | 'unknown';
  /** Whether another version has taken its place. */
  readonly isReplaced: boolean;
  /** The master has seen its path being changed or removed. */
  readonly isChangedOnMaster: boolean;
}

/**
 * - spare: the application has replaced or removed this very version.
 * - kept: the master probably had it, but that is not certain enough to delete it. It raises no warning.
 * - last: it was lost when a master failed. It was among that master's last writes, or the master's copy was damaged.
 * - aside: the master may never have had it, for any other reason.
 */
export type Fate = 'spare' | 'kept' | 'last' | 'aside';

export function fateOf(
  { isLater, writer, isReplaced, isChangedOnMaster }: Displaced,
  shared: Shared,
): Fate {
  if (writer === 'foreign') return 'aside';
  if (shared.until === ALL) return isChangedOnMaster ? 'spare' : 'kept';
  if ((isLater === 'no' || writer === 'koi') && shared.isProven) return 'kept';
  if (isChangedOnMaster && (isLater !== 'yes' || writer === 'copy' || writer === 'koi'))
    return 'kept';
  const isFromLastMaster =
    shared.source === 'this-host' || (shared.source === 'last-master' && writer === 'earlier-copy');
  return isFromLastMaster && (isReplaced || isLater === 'yes' || isLater === 'with-directory')
    ? 'last'
    : 'aside';
}

/** A lock file contains at most a process ID and a host name. The size limit excludes files such as yarn.lock. */
const LOCK = { name: /(^|[./])(lock|lck|pid)$|\/\.~lock\.[^/]*#$/i, bytesMax: 256 };

/** Whether a file only shows that a program is running on this host, so that nobody would want to restore it. */
export function isLock(path: RawPath, bytes: number): boolean {
  return bytes <= LOCK.bytesMax && LOCK.name.test(path);
}

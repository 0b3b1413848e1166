// R5: decides what becomes of a file that a pass has removed or overwritten. That the master lacks it proves nothing.
import type { WallTime } from '@koi/lib/base/time';
import { ALL, type Ancestor, type Mark } from './mark.ts';
import type { RawPath } from './paths.ts';

export const SOURCES = ['same-master', 'last-master', 'this-host', 'unknown'] as const;

/** What this host's files have in common with the master's, before a pass. */
export interface Shared {
  /** Who was master when this host got them. One that has handed over all its files counts as the same. */
  readonly source: (typeof SOURCES)[number];
  /** The master has had whatever was here at this time. ALL: this host has followed it without a break. */
  readonly until: WallTime;
  /** Whether it lacks such a file only if it was removed there. */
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
   * Whether it has got its name or content after `Shared.until`. `with-directory`: a directory above it has changed
   * since, and may have been moved here. `maybe`: nothing suggests it, but koi could not check it.
   */
  readonly isLater: 'yes' | 'with-directory' | 'maybe' | 'no';
  /**
   * `foreign`: koi has seen a program of this standby write it. `koi`: it is a copy, and nobody else has written it.
   * `copy`: only its dates show that it was copied here. `earlier-copy`: the same, before the present master's time.
   */
  readonly writer: 'foreign' | 'koi' | 'copy' | 'earlier-copy' | 'unknown';
  /** Whether another version has taken its place. */
  readonly isReplaced: boolean;
  /** The master has seen its path being changed or removed. */
  readonly isChangedOnMaster: boolean;
}

/**
 * - spare: the application has replaced or removed this very version.
 * - kept: the master has had it, but that is not certain enough for a deletion. It raises no warning.
 * - last: the failure of a master has cost it. That master has written it last, or has damaged its own version.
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
  const isMasters =
    shared.source === 'this-host' || (shared.source === 'last-master' && writer === 'earlier-copy');
  return isMasters && (isReplaced || isLater === 'yes' || isLater === 'with-directory')
    ? 'last'
    : 'aside';
}

/** A lock has at most a process id and a host name. The lock files of package managers for source code are larger. */
const LOCK = { name: /(^|[./])(lock|lck|pid)$|\/\.~lock\.[^/]*#$/i, bytesMax: 256 };

/** Whether a file only says that a program runs on this host, so that nobody wants it back. */
export function isLock(path: RawPath, bytes: number): boolean {
  return bytes <= LOCK.bytesMax && LOCK.name.test(path);
}

// What a host records about its files, and what follows from that: whether a copy is complete (R2), and which displaced
// files are spare (R5).
import type { WallTime } from '@koi/lib/base/time';
import type { RawPath } from './paths.ts';

/** The files of a master's epoch, with all writes up to a time of its clock. */
export interface Origin {
  readonly epoch: number;
  readonly until: WallTime;
}

export interface DirectoryMark {
  /** Names the cluster's files, of which this is a complete copy. Empty: it is none. */
  readonly token: string;
  /** Tells this directory from another one with the same path. */
  readonly identity: string;
  /** Where its file system is mounted. */
  readonly mount: RawPath;
  /** Some files that it had at `sampledAt`. */
  readonly samples: readonly RawPath[];
  readonly sampledAt: WallTime;
  /** The boot in which a first copy has written files without syncing them. Empty: all are on disk. */
  readonly unsyncedIn: string;
}

export interface Mark extends Origin {
  /** The number of the last change that this host has of that epoch. */
  readonly number: number;
  /** When the last pass ended here, or the last time as master, by this host's clock. */
  readonly copiedAt: WallTime;
  /** Only if this host was the master of that epoch: what it had at its promotion. */
  readonly inherited?: Origin | undefined;
  /** When this host last declared a directory complete. */
  readonly adoptedAt: WallTime;
  /** The owners of the master's files that this host lacks, such as "passwd:www-data". */
  readonly unknownOwners: readonly string[];
  readonly directories: Readonly<Record<RawPath, DirectoryMark>>;
}

export const NO_MARK: Mark = {
  epoch: 0,
  until: 0,
  number: 0,
  copiedAt: 0,
  adoptedAt: 0,
  unknownOwners: [],
  directories: {},
};

/** With fewer files than this, the removal of all of them on the master is an ordinary deletion. */
export const SAMPLES = 5;

/** Stands for all changes, or all times. */
export const ALL = Number.MAX_SAFE_INTEGER;

/** Returns the mark of a host that becomes master. */
export function promotedMark(mark: Mark, epoch: number): Mark {
  if (isMasterIn(mark, epoch)) return mark;
  // A master that has lost power may have lost files too. Its `copiedAt` is then from before its epoch.
  const inherited = { epoch: mark.epoch, until: mark.inherited ? mark.copiedAt : mark.until };
  return { ...mark, epoch, number: ALL, inherited };
}

export function isMasterIn(mark: Mark, epoch: number): boolean {
  return mark.inherited !== undefined && mark.epoch === epoch;
}

/** Why a directory is no complete copy. */
export type Lack = 'never-copied' | 'unmounted' | 'replaced' | 'emptied';

/** R2: returns what a directory lacks as far as its place shows. `identity` is undefined if it does not exist. */
export function lackOf(
  mark: DirectoryMark | undefined,
  identity: string | undefined,
  mounts: readonly RawPath[],
): Lack | undefined {
  if (mark === undefined) return 'never-copied';
  if (mark.identity !== identity) return mounts.includes(mark.mount) ? 'replaced' : 'unmounted';
  if (mark.token !== '') return undefined;
  return mark.unsyncedIn === '' ? 'emptied' : 'never-copied';
}

/** R5: returns the time up to which the present master has had whatever was written on this host. */
export function sharedUntil(
  mark: Mark,
  epoch: number,
  inherited: Origin,
  adoptedAt: WallTime,
): WallTime {
  if (mark.until < adoptedAt) return 0;
  if (mark.epoch === epoch) return mark.copiedAt;
  if (mark.epoch !== inherited.epoch) return 0;
  return mark.inherited ? inherited.until : Math.min(mark.copiedAt, inherited.until);
}

/** A file that a copy has removed or overwritten. */
export interface Displaced {
  /** The later of its creation and its last write. */
  readonly writtenAt: WallTime;
  /** The master has seen its path being changed or removed, and this host has not. */
  readonly isChangedOnMaster: boolean;
  /** The file that has taken its place, by its date. */
  readonly successor: 'none' | 'earlier' | 'later';
}

/**
 * R5: what becomes of a displaced file. That the master lacks it proves nothing.
 * - spare: this host has followed without a break, so the application has replaced or removed this very version.
 * - superseded: only dates say so, and programs can set those. It is kept for a while, without a warning.
 * - aside: the master may never have had it.
 */
export function fateOf(file: Displaced, shared: WallTime): 'spare' | 'superseded' | 'aside' {
  // A master that has gone confirms nothing, but its later version has arrived.
  if (!file.isChangedOnMaster)
    return shared === ALL && file.successor === 'later' ? 'superseded' : 'aside';
  if (shared === ALL) return 'spare';
  return shared > 0 && file.writtenAt <= shared && file.successor !== 'earlier'
    ? 'superseded'
    : 'aside';
}

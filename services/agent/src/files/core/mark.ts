// What a host records about its files: whether each directory is a complete copy (R2), and where they come from (R5).
import type { WallTime } from '@koi/lib/base/time';
import type { RawPath } from './paths.ts';

/** The files of a master's epoch, with all writes up to a time of its clock. */
export interface Origin {
  readonly epoch: number;
  readonly until: WallTime;
}

/** A previous epoch from which these files descend. */
export interface Ancestor extends Origin {
  /** Whether every master since then is known to have had all of those files when it was promoted. */
  readonly isProven: boolean;
  /** Whether that epoch's master handed over its last files, so that no standby can have newer ones. */
  readonly isHandedOver: boolean;
}

export interface DirectoryMark {
  /** Names the cluster's files, of which this is a complete copy. Empty: it is none. */
  readonly token: string;
  /** Tells this directory from another one with the same path. */
  readonly identity: string;
  /** Where its file system is mounted. */
  readonly mount: RawPath;
  /** How many files the directory had when it was last idle, counted up to `MANY_FILES`. */
  readonly files: number;
  /** The boot in which a first copy has written files without syncing them. Empty: all are on disk. */
  readonly unsyncedIn: string;
}

export interface Mark extends Origin {
  /** The number of the last change that this host has of that epoch. */
  readonly number: number;
  /** When the last conclusive pass ended, or when this host was last master, by this host's clock. */
  readonly copiedAt: WallTime;
  /** Only if this host was the master of that epoch: what it had at its promotion. */
  readonly inherited?: Origin | undefined;
  /** Set from a promotion to the demotion. If the next promotion finds it, this host may have lost power. */
  readonly isServing: boolean;
  /** The latest epoch comes first. */
  readonly lineage: readonly Ancestor[];
  /**
   * The exclude patterns that have applied since `copiedAt`. The master may never have had the files that they match.
   */
  readonly excluded: readonly string[];
  /** The owners of the master's files that this host lacks, such as "passwd:www-data". */
  readonly unknownOwners: readonly string[];
  readonly directories: Readonly<Record<RawPath, DirectoryMark>>;
}

export const NO_MARK: Mark = {
  epoch: 0,
  until: 0,
  number: 0,
  copiedAt: 0,
  isServing: false,
  lineage: [],
  excluded: [],
  unknownOwners: [],
  directories: {},
};

/** With fewer files than this, the removal of all of them on the master is an ordinary deletion. */
export const MANY_FILES = 5;

const ANCESTORS_MAX = 50;

/** Stands for all changes, or all times. */
export const ALL = Number.MAX_SAFE_INTEGER;

/**
 * R4: returns the time before which all changes are known to be on disk. A standby syncs what it copies, but a former
 * master may have unsynced files. The margin allows for the coarse clock that timestamps files.
 */
export function syncedUntil({ inherited, copiedAt }: Mark, now: WallTime): WallTime {
  return inherited === undefined && copiedAt <= now ? copiedAt - 100 : 0;
}

/**
 * Returns the mark of a host that becomes master. `isIntact` means that nobody else has changed its files since its
 * last pass, and `isHandedOver` that it has reached the position that the last master required (R3).
 */
export function promotedMark(
  mark: Mark,
  epoch: number,
  { isIntact = true, isHandedOver = false } = {},
): Mark {
  if (isMasterIn(mark, epoch)) return mark;
  // A master that has lost power may have lost files too. Its `copiedAt` is then from before its epoch.
  const inherited = { epoch: mark.epoch, until: mark.inherited ? mark.copiedAt : mark.until };
  const lineage = [{ ...inherited, isProven: true, isHandedOver }, ...mark.lineage]
    .slice(0, ANCESTORS_MAX)
    .map((one) => ({ ...one, isProven: one.isProven && isIntact && !mark.isServing }));
  return { ...mark, epoch, number: ALL, isServing: true, inherited, lineage };
}

/** Returns the mark of a host that may lack any file, but has to become master. */
export function markAfterLoss(mark: Mark): Mark {
  const lineage = mark.lineage.map((one) => ({ ...one, until: 0, isHandedOver: false }));
  return { ...mark, until: 0, copiedAt: 0, lineage };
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

// Follows the WAL that the archive lacks from one primary to the next. PostgreSQL archives only what a primary has
// written itself, and only while it is one. A restore could not pass the rest.
import type { Duration, WallTime } from '@koi/lib/base/time';
import type { Position } from '../../core/facts/position.ts';
import { SEGMENT_NAME, segmentNumber, segmentsBefore, timelineOf } from './wal-names.ts';

/** After a switchover the old primary archives its own rest, unless it makes no progress for so long. */
const PROGRESS_MAX: Duration = 60_000;

/** What a host remembers of the other hosts' archiving. */
export interface BacklogNotes {
  /** The master that has last reported its backlog. */
  readonly toldBy?: string | undefined;
  /** The first segment that this master may not have archived. */
  readonly unarchived?: string | undefined;
  /** The history files that it has not archived. */
  readonly histories?: string[] | undefined;
  /** After a promotion: the first segment of earlier primaries that this server has to archive. Empty: all. */
  readonly inherited?: string | undefined;
  /** The old primary that still archives these itself, and when it has last made progress. */
  readonly awaited?: { readonly host: string; readonly since: WallTime } | undefined;
}

/** The unarchived WAL that another host has reported at a login: its first such segment, and history files. */
export interface ReportedBacklog {
  readonly host: string;
  readonly isMaster: boolean;
  readonly isStandby: boolean;
  readonly unarchived: string | null;
  readonly histories: string[];
}

function notesAboutMaster(notes: BacklogNotes, told: ReportedBacklog): BacklogNotes {
  const { host, unarchived, histories } = told;
  if (unarchived === null) return { toldBy: host, unarchived: undefined, histories };
  // A new primary archives its history first. Until then, it may not have taken over its predecessor's backlog.
  if (histories.length === 0) return { toldBy: host, unarchived, histories };
  return {
    toldBy: host,
    unarchived: [unarchived, notes.unarchived ?? unarchived].toSorted()[0],
    histories: [...new Set([...(notes.histories ?? []), ...histories])],
  };
}

function notesAboutPredecessor(notes: BacklogNotes, told: ReportedBacklog, now: WallTime) {
  const { host, isStandby, unarchived } = told;
  if (!isStandby || unarchived === null) return { inherited: undefined, awaited: undefined };
  if (unarchived === notes.inherited) return {};
  return { inherited: unarchived, awaited: { host, since: now } };
}

/**
 * Returns those of this host's notes that change after a login at which another host has reported its unarchived WAL.
 * Only the master and an old primary that is still archiving matter.
 */
export function notesAfterLogin(
  notes: BacklogNotes,
  told: ReportedBacklog,
  now: WallTime,
): BacklogNotes {
  return {
    ...(told.isMaster && !told.isStandby && notesAboutMaster(notes, told)),
    ...(notes.awaited?.host === told.host && notesAboutPredecessor(notes, told, now)),
  };
}

export interface Promotion {
  /** The last primary has shut down in order. */
  readonly isPlanned: boolean;
  /** This server has followed nobody since it was the primary, so its own files in archive_status are right. */
  readonly wasPrimary: boolean;
  /** Its disk names unarchived WAL of other hosts. A primary then had not queued that WAL yet. */
  readonly hasBacklog: boolean;
}

/**
 * Returns the changes to a standby's notes at its promotion: it inherits the WAL that the old primary has not archived.
 * After a switchover it first waits for that host to archive the WAL itself.
 */
export function notesAfterPromotion(
  { toldBy, unarchived, inherited }: BacklogNotes,
  { isPlanned, wasPrimary, hasBacklog }: Promotion,
  now: WallTime,
): BacklogNotes {
  // A boot has removed the notes.
  const isUnknown = toldBy === undefined && (wasPrimary ? hasBacklog : !isPlanned);
  const isAwaited = isPlanned && toldBy && unarchived && inherited === undefined;
  return {
    toldBy: undefined,
    unarchived: undefined,
    inherited: inherited ?? unarchived ?? (isUnknown ? '' : undefined),
    awaited: isAwaited ? { host: toldBy, since: now } : undefined,
  };
}

/**
 * Whether this server has to archive its predecessor's remaining WAL now: it has inherited some, and the predecessor is
 * not awaited or has stopped making progress.
 */
export function isInheritanceDue({ inherited, awaited }: BacklogNotes, now: WallTime): boolean {
  if (inherited === undefined) return false;
  return awaited === undefined || Math.abs(now - awaited.since) > PROGRESS_MAX;
}

/** Returns the first segment of other hosts that the archive may lack: empty if unknown, undefined if there is none. */
export function firstUnarchived(
  { toldBy, unarchived, inherited }: BacklogNotes,
  isStandby: boolean,
): string | undefined {
  if (isStandby && toldBy === undefined) return '';
  return inherited ?? (isStandby ? unarchived : undefined);
}

/**
 * Returns the offset from which this server must keep other hosts' WAL, because the archive may lack it. Returns 0
 * (keep all) if that is not known yet, and undefined if the archive needs none.
 */
export function archiveNeedsFrom(
  notes: BacklogNotes,
  isStandby: boolean,
  segmentBytes: bigint,
): bigint | undefined {
  const first = firstUnarchived(notes, isStandby);
  if (first === undefined) return undefined;
  return first && segmentBytes ? segmentNumber(first, segmentBytes) * segmentBytes : 0n;
}

export interface WalHistory {
  /** Where each earlier timeline ends, the oldest first. */
  readonly forks: readonly Position[];
  readonly segmentBytes: bigint;
}

/** Returns the history files of the earlier timelines. A restore finds no timeline behind a missing one. */
function earlierHistories(names: readonly string[], forks: readonly Position[]): readonly string[] {
  const last = forks.at(-1)?.history ?? 0;
  return names.filter((name) => name.endsWith('.history') && timelineOf(name) <= last);
}

/**
 * Returns the WAL and history files that a new primary has to archive for its predecessors: those `present` among
 * `names`, the files in pg_wal, and the segments that are `missing` there. `stored` is the first unarchived segment
 * that this host knew before its boot.
 */
export function inheritedFiles(
  { inherited, histories = [] }: BacklogNotes,
  names: readonly string[],
  { forks, segmentBytes }: WalHistory,
  stored?: string,
): { readonly present: readonly string[]; readonly missing: readonly string[] } {
  const first = inherited || names.filter((name) => SEGMENT_NAME.test(name)).toSorted()[0];
  const segments = first === undefined ? [] : segmentsBefore(forks, first, segmentBytes);
  const here = new Set(names);
  const recent = (name: string) => timelineOf(name) >= timelineOf(first ?? '');
  const doubted = inherited ? histories : earlierHistories(names, forks).filter(recent);
  const known = inherited || stored;
  const needed = known === undefined ? [] : segmentsBefore(forks, known, segmentBytes);
  return {
    present: [...doubted, ...segments].filter((name) => here.has(name)),
    missing: needed.filter((name) => !here.has(name)),
  };
}

/**
 * Whether this is the unfinished last segment of a timeline, which a promotion leaves. No restore reads it: the next
 * timeline's first segment has the same records. Two promotions within one segment leave different files of one name.
 */
export function isPartial(name: string): boolean {
  return name.endsWith('.partial');
}

/** Returns those of an old primary's files that a restore of the master's history needs. */
export function filesOnHistory(
  names: readonly string[],
  { forks, segmentBytes }: WalHistory,
): readonly string[] {
  const segments = names.filter((name) => {
    const end = forks.find(({ history }) => history === timelineOf(name));
    if (end === undefined || !SEGMENT_NAME.test(name)) return false;
    return segmentNumber(name, segmentBytes) < end.offset / segmentBytes;
  });
  return [...earlierHistories(names, forks), ...segments];
}

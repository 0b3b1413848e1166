// Decides what a major upgrade may remove (A7). It removes a file of the old version only if PostgreSQL is known to
// make such a file at that place, and the new version does not use it. Everything else stays.
import { MADE_IN } from './own-names.ts';
import { isWithin } from './spare-files.ts';
import { offsetOf, SEGMENT_NAME, segmentName } from './wal-names.ts';

/** What an interrupted copy has left. */
const OF_A_COPY = /^koi\.(new|copy|rest)(\/|$)/;

/** The server knows no other links. */
const OWN_LINK = /^(pg_wal|pg_tblspc\/\d+)$/;

function isMadeIn(kind: Root['kind'], path: string): boolean {
  if (kind === 'configuration') return false;
  return MADE_IN[kind].test(path) || (kind === 'data' && OF_A_COPY.test(path));
}

/** A directory of the old version. Its path has no link. */
export interface Root {
  readonly kind: keyof typeof MADE_IN | 'configuration';
  readonly path: string;
}

/** A root, or something below it. A link counts as itself, and is never followed. */
export interface Entry {
  readonly path: string;
  readonly kind: 'file' | 'directory' | 'link' | 'other';
  /** The device and the inode. */
  readonly id: string;
  readonly isMountPoint: boolean;
  /** Whether postgres may remove it, or for a directory its entries. */
  readonly isRemovable: boolean;
}

export interface RemovalEvidence {
  /** The configuration files that the old server reads, and the directories that it includes. */
  readonly configuration: ReadonlySet<string>;
  /** What the new version uses, with every link on the way there. */
  readonly used: ReadonlySet<string>;
  /** The ids of the directories among these: a bind mount gives a directory a second path. */
  readonly usedIds: ReadonlySet<string>;
  /** The files of the WAL that the archive lacks. */
  readonly unarchived: ReadonlySet<string>;
}

/** Why a file of the old version stays. */
export type Reason = 'used' | 'unknown' | 'mounted' | 'unarchived' | 'protected';

/**
 * Returns `spare` if an upgrade may remove this file or directory of the old version, or else why it stays. A spare
 * directory is judged entry by entry, and removed only if it is empty then.
 */
export function verdictOn(entry: Entry, root: Root, evidence: RemovalEvidence): 'spare' | Reason {
  const { path, kind } = entry;
  const name = path.slice(root.path.length + 1);
  const contains = (paths: ReadonlySet<string>) => [...paths].some((one) => isWithin(one, path));
  if (evidence.used.has(path) || (kind === 'directory' && evidence.usedIds.has(entry.id)))
    return 'used';
  if (name === '') return entry.isRemovable ? 'spare' : 'protected';
  if (entry.isMountPoint && name !== 'pg_wal') return 'mounted';
  const isUsual = kind === 'link' ? OWN_LINK.test(name) : kind !== 'other';
  const isMade = isUsual && (isMadeIn(root.kind, name) || /(^|\/)\.[^/]+\.koi-former$/.test(name));
  if (!isMade && !contains(evidence.configuration))
    return contains(evidence.used) ? 'used' : 'unknown';
  if (evidence.unarchived.has(/([^/]+?)(\.ready)?$/.exec(name)?.[1] ?? '')) return 'unarchived';
  return entry.isRemovable ? 'spare' : 'protected';
}

/**
 * Returns the names of the old version's WAL files that still have to be archived.
 * `statuses`: the names in archive_status. `end`: the text that describes the old primary's shutdown. The segments from
 * there on are left out: they have only what the servers of pg_upgrade have written.
 */
export function lackingInArchive(
  statuses: readonly string[],
  end: string | undefined,
  segmentBytes: bigint,
): readonly string[] {
  const offset = offsetOf(end?.split(' ')[0]);
  const last =
    offset === undefined ? undefined : segmentName(0, offset / segmentBytes, segmentBytes);
  const isNeeded = (name: string) =>
    last === undefined || !SEGMENT_NAME.test(name) || name.slice(8) < last.slice(8);
  return statuses.flatMap((status) => /^(.+)\.ready$/.exec(status)?.[1] ?? []).filter(isNeeded);
}

/** The major version and the system identifier of a data directory. A field is undefined if its file is missing. */
export interface FoundData {
  readonly version: number | undefined;
  readonly system: string | undefined;
}

/**
 * Whether the old data directory now has another major version, or another system identifier than `end`, the note of
 * its shutdown. Weeks may pass before the old data are removed, and somebody may have used their directory again.
 */
export function isAnotherDatabase(
  found: FoundData,
  version: number,
  end: string | undefined,
): boolean {
  const system = / of (\d+),/.exec(end ?? '')?.[1] ?? found.system;
  return (found.version ?? version) !== version || (found.system ?? system) !== system;
}

export interface WayBackEvidence {
  readonly isAnother: boolean;
  /** A server could start with its control file, and its mark is not `broken`. */
  readonly isUsable: boolean;
  /** The directories of its WAL and its tablespaces that have nothing of the old version. */
  readonly emptied: readonly string[];
}

/**
 * Returns why an upgrade cannot be rolled back to this host's old data, or undefined if it can. Going back replaces the
 * old data of all other hosts, and stops the new version for good.
 */
export function whyNoWayBack({
  isAnother,
  isUsable,
  emptied,
}: WayBackEvidence): string | undefined {
  if (isAnother) return 'that directory now contains a different database';
  if (!isUsable) return 'it is missing or incomplete';
  return emptied.length === 0 ? undefined : `its files in ${emptied.join(' and ')} are missing`;
}

/** What koi has noted in its work directory about the new data directory. */
export interface Claim {
  readonly data: string;
  /** The system identifiers of the data that koi has put there. */
  readonly systems: readonly string[];
  /** koi has begun to put data there, and has not noted their identifier yet. */
  readonly isFilling: boolean;
}

export interface NextEvidence {
  readonly data: string;
  /** The agent may have started a server with these data. */
  readonly isOpen: boolean;
  readonly isEmpty: boolean;
  readonly system: string | undefined;
  /** `unnoted`: the work directory exists, but has the older format that records no claim. */
  readonly claim: Claim | 'unnoted' | undefined;
}

/** Returns why koi must not empty the directories of the new version, or undefined if they hold only koi's own work. */
export function whyNextStays({ data, isOpen, isEmpty, system, claim }: NextEvidence) {
  if (isOpen) return `${data} may have accepted writes, so koi keeps it`;
  if (isEmpty || claim === 'unnoted') return undefined;
  const isOwn =
    claim?.data === data &&
    (claim.isFilling || system === undefined || claim.systems.includes(system));
  return isOwn ? undefined : `koi did not create the data in ${data}: move it elsewhere`;
}

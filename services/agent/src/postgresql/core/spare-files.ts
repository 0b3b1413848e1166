// Which files a copy, a rewind or a start may remove. Only what PostgreSQL or koi has made is spare: people also keep
// keys, logs, dumps, archives and whole clusters next to the data.

import type { MarkState } from '../../core/facts/mark.ts';
import { listed } from '../../core/rules/differences.ts';
import { isDataName, isWalName, MADE_IN } from './own-names.ts';
import { historyName, isRealHistory, SEGMENT_NAME, timelineOf } from './wal-names.ts';

/** The directories in which koi makes a copy, places it, rewinds, and saves unarchived WAL meanwhile. */
export const WORK_NAMES = ['koi.new', 'koi.copy', 'koi.rest', 'koi.rewind', 'koi.wal'] as const;

/** The configuration files. They belong to the host, and not to its data. */
const CONFIGURATION_NAMES: readonly string[] = [
  'postgresql.conf',
  'postgresql.auto.conf',
  'pg_hba.conf',
  'pg_ident.conf',
];

/** So many paths are named in a message. */
const NAMED_MAX = 10;

/** Joins paths into a list for a message, which names at most ten. */
export function pathsText(paths: readonly string[]): string {
  return listed(paths, NAMED_MAX);
}

/** The directories of the data in which koi knows every name. In deeper ones it takes everything for PostgreSQL's. */
const INNER: ReadonlyMap<string, (name: string) => boolean> = new Map([
  ['base', (name) => MADE_IN.data.test(`base/${name}`)],
  ['pg_tblspc', (name) => MADE_IN.data.test(`pg_tblspc/${name}`)],
  ['pg_wal', isWalName],
]);

/**
 * Whether this entry of a tablespace is the directory of this major version, as in PG_17_202406281. Other versions, and
 * so other clusters, may have their directories in the same tablespace.
 */
export function isTablespaceName(name: string, version: number): boolean {
  return new RegExp(`^PG_${version}_\\d+$`).test(name);
}

/** Whether `path` is `directory` or lies below it. Only the texts are compared. */
export function isWithin(path: string, directory: string): boolean {
  return `${path}/`.startsWith(`${directory}/`);
}

/** All paths are relative to the data directory. */
export interface DataListing {
  /** The names in a directory; undefined for a file, and for a link. The data directory itself is ''. */
  readonly namesIn: (path: string) => readonly string[] | undefined;
  /** What the server and koi use here besides the data, with links resolved: tablespaces, or the place of the WAL. */
  readonly used: readonly string[];
}

export interface ClassifiedFiles {
  /** The paths that a copy replaces. None of them contains a foreign file. */
  readonly spare: readonly string[];
  /** The files that koi does not recognise, and those that are used besides the data. */
  readonly foreign: readonly string[];
  readonly configuration: readonly string[];
}

/**
 * Classifies the files of a data directory: the database's own, which a copy may remove, foreign files, and the
 * configuration. koi's work directories and lost+found are left out.
 */
export function classifyFiles({ namesIn, used }: DataListing): ClassifiedFiles {
  const spare: string[] = [];
  const foreign: string[] = [];
  const sort = (path: string, isKnown: boolean): void => {
    if (!isKnown || used.includes(path)) {
      foreign.push(path);
      return;
    }
    const form = INNER.get(path);
    const hasUsed = used.some((one) => isWithin(one, path));
    const names = form !== undefined || hasUsed ? (namesIn(path) ?? []) : [];
    const knows = (name: string) => form?.(name) ?? true;
    if (!hasUsed && names.every(knows)) spare.push(path);
    else for (const name of names) sort(`${path}/${name}`, knows(name));
  };
  const skipped = [...WORK_NAMES, ...CONFIGURATION_NAMES, 'lost+found'];
  const names = namesIn('') ?? [];
  for (const name of names) if (!skipped.includes(name)) sort(name, isDataName(name));
  return {
    spare,
    foreign,
    configuration: names.filter((name) => CONFIGURATION_NAMES.includes(name)),
  };
}

export interface WorkDirectory {
  readonly name: (typeof WORK_NAMES)[number];
  /** Undefined if it is not a directory. */
  readonly names: readonly string[] | undefined;
  /** Whether its pg_wal is the one of the data. */
  readonly sharesWal: boolean;
  /** Whether the data directory has PG_VERSION, and the mark next to it. */
  readonly hasData: boolean;
  readonly state: MarkState;
}

/**
 * Whether a directory with one of koi's work names, such as koi.new, seems to be koi's own: its contents are as koi may
 * have left them.
 */
export function isOwnWorkDirectory({
  name,
  names,
  sharesWal,
  hasData,
  state,
}: WorkDirectory): boolean {
  if (names === undefined) return false;
  switch (name) {
    case 'koi.new':
      return names.length === 0 || names.some(isDataName);
    case 'koi.copy':
      return names.includes('PG_VERSION') && (state === 'broken' || !hasData);
    case 'koi.rest':
      return hasData ? names.length === 0 : names.includes('PG_VERSION');
    case 'koi.rewind':
      return names.length === 0 || sharesWal;
    case 'koi.wal':
      return names.every(isWalName);
  }
}

export interface CopyTarget {
  readonly data: string;
  readonly state: MarkState;
  readonly hasData: boolean;
  /** What the cluster calls its database, and the one here; undefined if that is not known. */
  readonly clusterIdentity: string | undefined;
  readonly identity: string | undefined;
  readonly files: ClassifiedFiles;
  /** The foreign directories that have a cluster in them. */
  readonly clusters: readonly string[];
  /** The mount points below the data directory. */
  readonly mounts: readonly string[];
}

function mountText(data: string, mount: string): string {
  return `${data}/${mount} is a mount point, which koi cannot replace: mount that disk elsewhere, and link to it`;
}

/** Returns why a copy of the primary must not replace this data directory, or undefined if it may. */
export function objectionToCopy(target: CopyTarget): string | undefined {
  const { data, state, hasData, identity, clusterIdentity, files, clusters, mounts } = target;
  if (state === 'none' && !hasData && clusters.length > 0) {
    const remedy = 'correct the "data" setting, or move that cluster elsewhere';
    return `${data} is not a data directory, but contains a cluster in ${clusters[0]}: ${remedy}`;
  }
  // Data without a mark are kept next to the new ones.
  if (state !== 'none' && identity && clusterIdentity && identity !== clusterIdentity)
    return `${data} belongs to a different database than the cluster's: move it elsewhere`;
  const stays = [...files.foreign, ...files.configuration];
  const mount = mounts.find((one) => !stays.some((path) => isWithin(one, path)));
  return mount === undefined ? undefined : mountText(data, mount);
}

/**
 * Returns the foreign files to move aside because the copy has files of the same names. This applies when the host gets
 * its first copy or the primary's configuration, to which those may belong. `pinned`: the paths that have to stay, such
 * as tablespaces, mount points and the host's own keys.
 */
export function displacedFiles(
  foreign: readonly string[],
  isInCopy: (path: string) => boolean,
  pinned: readonly string[],
): readonly string[] {
  return foreign.filter((path) => isInCopy(path) && !pinned.some((one) => isWithin(one, path)));
}

/**
 * Whether koi moves this entry of the data directory into the directory on which pg_rewind works. pg_wal and
 * pg_stat_tmp stay, since they may be mount points.
 */
export function isStagedForRewind(name: string): boolean {
  return isDataName(name) && name !== 'pg_wal' && name !== 'pg_stat_tmp';
}

export interface RewindTarget extends Pick<CopyTarget, 'data' | 'files' | 'mounts'> {
  readonly hasSpaces: boolean;
  /** The foreign files in the directories of the WAL and of the tablespaces, as whole paths. */
  readonly linked: readonly string[];
}

/** Why pg_rewind must not run, and whether a full copy may be made instead. */
export interface Obstacle {
  readonly text: string;
  readonly allowsCopy: boolean;
}

/**
 * Returns why pg_rewind must not run, or undefined if it may: a mount point is in the way, or it would remove foreign
 * files. koi can hide only those at the top of the data directory from it.
 */
export function obstacleToRewind(target: RewindTarget): Obstacle | undefined {
  const { data, files, mounts, hasSpaces, linked } = target;
  const mount = mounts.find(isStagedForRewind);
  if (mount !== undefined) return { text: mountText(data, mount), allowsCopy: false };
  const inner = files.foreign.filter((path) => path.includes('/') && !isWithin(path, 'pg_wal'));
  const paths = [...inner.map((path) => `${data}/${path}`), ...linked];
  if (paths.length === 0) return undefined;
  const text = `pg_rewind would remove files that koi does not recognise: ${pathsText(paths)}`;
  // A copy needs empty tablespaces.
  if (!hasSpaces)
    return { text: `${text}. koi copies the primary's data instead`, allowsCopy: true };
  const finish =
    ', or if they are left over from a major upgrade, run koi-setup upgrade-postgresql VERSION --finish';
  const hasOtherVersion = paths.some((path) => /\/PG_\d+_\d+$/.test(path));
  return {
    text: `${text}. Move them elsewhere${hasOtherVersion ? finish : ''}`,
    allowsCopy: false,
  };
}

/**
 * Returns the history files to remove after an interrupted promotion: those of skipped timelines without a timeline
 * after them, and empty ones. The server would take the last one for its own.
 */
export function spareHistories(
  names: readonly string[],
  textOf: (name: string) => string,
): readonly string[] {
  const histories = names.filter((name) => /^[0-9A-F]{8}\.history$/.test(name)).toSorted();
  const isReal = (name: string) => isRealHistory(textOf(name));
  return histories.slice(histories.findLastIndex(isReal) + 1);
}

/**
 * Returns the history files and segments of the timelines above the server's `own` one, and above the last one that it
 * `mayEnter`. A later primary may get such a number, and the server would take these files for that primary's.
 */
export function discardedFiles(
  names: readonly string[],
  own: number,
  mayEnter: (timeline: number) => boolean,
): readonly string[] {
  const later = names.filter(
    (name) =>
      timelineOf(name) > own && (SEGMENT_NAME.test(name) || name === historyName(timelineOf(name))),
  );
  const last = Math.max(own, ...[...new Set(later.map(timelineOf))].filter(mayEnter));
  return later.filter((name) => timelineOf(name) > last);
}

// Lists the files of the old version that are spare, and removes them. ../core/upgrade-removal.ts decides.
import { constants } from 'node:fs';
import { rm, unlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { Layout, Removal } from '@koi/lib/services/major-upgrade';
import { mountPointsIn, removeTree, syncFileSystems } from '../../io/data-directory.ts';
import {
  type Entry,
  isAnotherDatabase,
  lackingInArchive,
  type Reason,
  type RemovalEvidence,
  type Root,
  verdictOn,
} from '../core/upgrade-removal.ts';
import { SEGMENT_NAME } from '../core/wal-names.ts';
import { removeHold } from '../server/hold-file.ts';
import { hasData } from '../server/places.ts';
import { postmasterOf } from '../server/postmaster.ts';
import { WAL_OF_A_COPY } from '../steps/unfinished-copy.ts';
import {
  contentOf,
  decodePath,
  pathsBelow,
  permits,
  resolveLinks,
  statusOf,
} from './byte-paths.ts';
import { removeEmptyDirectories, removeIfEmpty } from './next-data.ts';
import type { UpgradedHost } from './upgraded-host.ts';
import {
  configurationOf,
  identifyData,
  linkedWal,
  partsInTablespaces,
  pathsUsedBy,
  ruleFilesOf,
  tablespacesOf,
} from './version-files.ts';

const REASONS: Readonly<Record<Reason | 'foreign', string>> = {
  used: 'the new version uses it, or its configuration refers to it',
  unknown: 'koi does not recognise it',
  mounted: 'it is a mount point',
  unarchived: 'it has not been archived',
  protected: 'postgres does not have permission to remove it',
  foreign: 'it now belongs to a different database',
};

/** initdb and Debian make these, whether or not the server reads them. */
const USUAL_FILES = ['postgresql.conf', 'pg_hba.conf', 'pg_ident.conf'];
const DEBIANS_FILES = ['start.conf', 'pg_ctl.conf', 'environment'];

const MAY_EMPTY = constants.R_OK | constants.W_OK | constants.X_OK;

/** What is spare in one directory, each entry before its directory, and what stays there. */
interface Finding {
  readonly root: Root;
  readonly spare: Entry[];
  readonly kept: { readonly path: string; readonly reason: keyof typeof REASONS }[];
  bytes: number;
}

/**
 * Returns the old version's directories in the order of their removal. The files that lead to others go last, so an
 * interrupted removal can continue.
 */
function rootsOf(old: Layout): readonly Root[] {
  const [wal, data, configuration] = [
    linkedWal(old),
    resolveLinks(old.data),
    resolveLinks(old.configuration),
  ];
  const parts = partsInTablespaces(tablespacesOf(old).values(), old);
  return [
    ...parts.map((path) => ({ kind: 'tablespace', path: resolveLinks(path) }) as const),
    ...(wal === undefined ? [] : [{ kind: 'wal', path: wal } as const]),
    { kind: 'data', path: data },
    ...(configuration === data ? [] : [{ kind: 'configuration', path: configuration } as const]),
  ];
}

function idOf(path: string): string {
  const status = statusOf(path);
  return `${status?.dev}:${status?.ino}`;
}

/** Returns the names of the old WAL files that the archive lacks. */
function unarchivedIn({ data }: Layout, end: string | undefined): readonly string[] {
  const segments = pathsBelow(join(data, 'pg_wal')).filter((one) =>
    SEGMENT_NAME.test(basename(one)),
  );
  const size = segments.map((path) => statusOf(path)?.size).find(Boolean);
  const statuses = pathsBelow(join(data, 'pg_wal/archive_status')).map((path) => basename(path));
  return size === undefined ? [] : lackingInArchive(statuses, end, size);
}

function evidenceOf({ old, next }: UpgradedHost, end: string | undefined): RemovalEvidence {
  const configured = configurationOf(old);
  const files = [
    ...configured.files,
    ...ruleFilesOf(old, configured),
    ...USUAL_FILES.map((name) => join(old.data, name)),
    ...[...USUAL_FILES, ...DEBIANS_FILES].map((name) => join(old.configuration, name)),
  ];
  const used = pathsUsedBy(next);
  return {
    configuration: new Set(files.map((file) => join(resolveLinks(dirname(file)), basename(file)))),
    used,
    usedIds: new Set([...used].map(idOf)),
    unarchived: new Set(unarchivedIn(old, end)),
  };
}

/** Walks one old directory, and sorts its entries into those to remove and those to keep. */
function examine(
  root: Root,
  roots: readonly Root[],
  evidence: RemovalEvidence,
  mounts: ReadonlySet<string>,
): Finding {
  const finding: Finding = { root, spare: [], kept: [], bytes: 0 };
  const visit = (path: string) => {
    const status = statusOf(path);
    // During a check the old server runs, and removes files. And one root may lie in another.
    if (status === undefined || roots.some((one) => one !== root && one.path === path)) return;
    const isDirectory = status.isDirectory();
    const otherKind = status.isSymbolicLink() ? 'link' : status.isFile() ? 'file' : 'other';
    const entry: Entry = {
      path,
      kind: isDirectory ? 'directory' : otherKind,
      id: `${status.dev}:${status.ino}`,
      isMountPoint: mounts.has(path),
      isRemovable: !isDirectory || permits(path, MAY_EMPTY),
    };
    const verdict = verdictOn(entry, root, evidence);
    if (verdict !== 'spare') return void finding.kept.push({ path, reason: verdict });
    if (isDirectory) for (const inner of pathsBelow(path)) visit(inner);
    else finding.bytes += Number(status.size);
    if (path === root.path) return;
    if (entry.isMountPoint) finding.kept.push({ path, reason: 'mounted' });
    else finding.spare.push(entry);
  };
  visit(root.path);
  return finding;
}

/** Finds the removable files in each old directory. There are none if the data belong to another database now. */
function findSpare(host: UpgradedHost, end: string | undefined): readonly Finding[] {
  const { old } = host;
  const roots = rootsOf(old);
  if (isAnotherDatabase(identifyData(old), old.version, end)) {
    return roots.map((root) => ({
      root,
      spare: [],
      kept: [{ path: root.path, reason: 'foreign' }],
      bytes: 0,
    }));
  }
  const evidence = evidenceOf(host, end);
  const mounts = new Set(mountPointsIn(contentOf('/proc/self/mountinfo')));
  return roots.map((root) => examine(root, roots, evidence, mounts));
}

/** Summarises the findings for the user. Leaves out kept paths that are expected, such as koi's marks. */
function removalOf({ old, next }: UpgradedHost, findings: readonly Finding[]): Removal {
  const marks = [old, next].map(({ data }) => `${resolveLinks(data)}.koi`);
  const isNews = (path: string) =>
    !path.endsWith('/lost+found') &&
    path !== linkedWal(next) &&
    !marks.some((one) => path.startsWith(one));
  return {
    removed: findings
      .filter(({ spare }) => spare.length > 0)
      .map(({ root, bytes }) => ({ path: decodePath(root.path), bytes })),
    kept: findings
      .flatMap(({ kept }) => kept)
      .filter(({ path }) => isNews(path))
      .map(({ path, reason }) => ({ path: decodePath(path), reason: REASONS[reason] })),
  };
}

/**
 * Returns what `removeOld` would remove and keep of the old version's files, without changing anything. `end` is the
 * text of the old primary's shutdown checkpoint.
 */
export function previewRemoval(host: UpgradedHost, end: string | undefined): Removal {
  return removalOf(host, findSpare(host, end));
}

async function removeSpare({ root, spare }: Finding): Promise<void> {
  const isMain = ({ path }: Entry) => Number(path.endsWith('/postgresql.conf'));
  for (const { path, kind } of spare.toSorted((one, other) => isMain(one) - isMain(other)))
    await (kind === 'directory' ? removeIfEmpty(bytesOf(path)) : unlink(bytesOf(path)));
  // An administrator has made any other directory of the WAL.
  const isOwn =
    root.kind === 'tablespace' || (root.kind === 'wal' && WAL_OF_A_COPY.test(root.path));
  if (isOwn) await removeIfEmpty(bytesOf(root.path));
}

/**
 * Removes the old version's unneeded files from the tablespaces only. `end` is the text of the old primary's shutdown
 * checkpoint, which identifies the old database.
 */
export async function removeFromTablespaces(
  host: UpgradedHost,
  end: string | undefined,
): Promise<void> {
  for (const finding of findSpare(host, end))
    if (finding.root.kind === 'tablespace') await removeSpare(finding);
}

/**
 * Removes the old version's unneeded data, WAL and configuration, and the work directory. Resolves with what was
 * removed, and what was kept and why. Rejects if a server runs in the old data. `end` is the text of the old primary's
 * shutdown checkpoint.
 */
export async function removeOld(host: UpgradedHost, end: string | undefined): Promise<Removal> {
  const { old } = host;
  const findings = findSpare(host, end);
  const isData = ({ root, spare }: Finding) => root.kind === 'data' && spare.length > 0;
  if (findings.some(isData) && postmasterOf(old.data) !== undefined)
    throw new Error(
      `a server is running in ${old.data}, so koi is keeping the old data: stop that server`,
    );
  for (const finding of findings) await removeSpare(finding);
  await removeTree(host.work);
  if (!hasData(old.data)) {
    await rm(`${old.data}.koi`, { force: true });
    await removeHold(old.data);
    await removeEmptyDirectories(old);
  }
  await syncFileSystems([old.data, ...findings.map(({ root }) => decodePath(root.path))]);
  return removalOf(host, findings);
}

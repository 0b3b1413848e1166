// Compares this host's files with the primary's, lets the server's program check the result, and puts it in place.
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, resolve } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import type { CopyRequest, Findings, RootChange } from '@koi/lib/services/configuration-copy';
import { replaceKeepingFormer } from '@koi/lib/services/former-file';
import { mayAccess } from '../io/owned-files.ts';
import { type ConfiguredServer, type Fault, faultText, packagesFor } from './configured-server.ts';
import { readTree, type Tree } from './core/configuration-tree.ts';
import { type CopyPlan, type PlannedFileChange, planCopy } from './core/copy-plan.ts';
import { DISK, mayCreateFilesIn, realPathToChange, withStaged } from './disk-files.ts';
import { isAsShipped } from './packaged-files.ts';
import { counterpartsOf, diskOf, isRootsFile, type Source } from './primary-source.ts';

/** Configuration management signs the files that it writes. */
const MANAGED = /^\s*[#;].*\b(ansible|puppet|chef|saltstack|by salt)\b/im;

const NO_FILES = 'koi found no configuration file on the primary';

/** The result of `compareWith`: findings for the user, the directories to create, and the files to change. */
export interface Comparison {
  readonly findings: Findings;
  readonly directories: readonly string[];
  readonly changes: readonly RootChange[];
}

function isInData(path: string, { data }: ConfiguredServer): boolean {
  return path.startsWith(`${data}/`);
}

/** Returns why a new standby keeps its own files (a tool manages one, or somebody has edited one), or undefined. */
async function whyKept(changes: readonly PlannedFileChange[]): Promise<string | undefined> {
  for (const { path, before, hasOwnLines } of changes) {
    if (MANAGED.test(before ?? '')) return `${path} is managed by a configuration management tool`;
    if (hasOwnLines && !(await isAsShipped(path))) return `${path} has been edited on this host`;
  }
  return undefined;
}

/** Adds to a planned change the file's real path, its permissions and whether root may write it. */
function withPathAndMode(
  change: PlannedFileChange,
  next: Tree,
  source: Source,
  server: ConfiguredServer,
): RootChange {
  const { before, after } = change;
  const path = realPathToChange(change.path, after === undefined);
  const origin = source.files.find((one) => one.path === change.origin);
  const present = statSync(path, { throwIfNoEntry: false });
  return {
    path,
    before,
    after,
    // Nobody may read a password here who cannot on the primary, or could not here before.
    mode: ((origin?.mode ?? 0o644) & (present?.mode ?? 0o666) & 0o664) | 0o600,
    isRoots: origin?.isRoots !== false && isRootsFile(change.path, next, server),
    hasRootsGroup: origin?.hasRootsGroup === true && present?.gid !== process.getgid?.(),
  };
}

/**
 * Returns why neither this user nor root may write the file, or undefined if one of them may. Root also replaces a file
 * of this user that is in a directory of root.
 */
function whyNotWritable({ path, isRoots }: RootChange): string | undefined {
  const { username, uid } = userInfo();
  if (mayCreateFilesIn(dirname(path)) || isRoots) return undefined;
  if (statSync(path, { throwIfNoEntry: false })?.uid === uid) return undefined;
  const remedy = 'copy it manually, or add its name to the "differs" setting';
  return (
    `${username} cannot write ${path}, and for security, ` +
    `koi does not write as root to a path that ${username} can choose: ${remedy}`
  );
}

/** The certificates and keys that a server with these files would not find. */
function missingFiles(next: Tree, server: ConfiguredServer) {
  const named = next.lines.filter(
    (line) => server.rules.kindOf(line.name) === 'file' && server.opensFile(line, next),
  );
  const last = [...new Map(named.map((line) => [line.name, line])).values()];
  return last
    .map((line) => ({ ...line, path: resolve(server.data, line.value) }))
    .filter(({ value, path }) => value !== '' && !mayAccess(path, 'read'));
}

/**
 * Returns the faults that forbid the copy: the plan's own, or else missing certificates and the server's complaints.
 */
async function obstaclesTo(
  { next, obstacles }: CopyPlan,
  source: Source,
  server: ConfiguredServer,
  isNew: boolean,
): Promise<readonly Fault[]> {
  if (obstacles.length > 0) return obstacles;
  const missing = missingFiles(next, server);
  const faults = missing
    .filter(({ path }) => !(isNew && server.copiesFiles && isInData(path, server)))
    .map(({ name, path }) => {
      const remedy = `put this host's own file there, or set ${name} on this host`;
      return `${name} refers to ${path}, which ${userInfo().username} cannot read on this host: ${remedy}`;
    });
  return await withStaged(next, async (directory) => {
    const stage = { directory, tree: next, isNew, lacksFiles: missing.length > 0 };
    const mistakes = await server.mistakes(stage, source.needs);
    return [
      ...faults,
      ...mistakes.map((one) => (typeof one === 'string' ? one.replaceAll(directory, '') : one)),
    ];
  });
}

function faultFindings(obstacles: readonly Fault[], lacking: readonly Fault[]) {
  return {
    obstacles: obstacles.map(faultText),
    lacking: lacking.map(faultText),
    packages: packagesFor([...obstacles, ...lacking]),
  };
}

/**
 * Compares this host's configuration with the primary's (`source`), without changing it. Returns the file changes that
 * a copy would make, and findings for the user: differences, obstacles and missing software. Throws if the servers'
 * versions differ, or if the primary has no files and this host is not new.
 */
export async function compareWith(
  source: Source,
  server: ConfiguredServer,
  { isNew, keepsFiles }: Pick<CopyRequest, 'isNew' | 'keepsFiles'>,
): Promise<Comparison> {
  if (source.version !== server.version)
    throw new Error(
      `this host has ${server.version}, but the primary has ${source.version}: install the same version`,
    );
  const hasFiles = source.files.length > 0;
  if (!hasFiles && !isNew)
    throw new Error(`${NO_FILES}: specify its path in the service's "configuration" setting`);
  const plan = planCopy({
    ...server,
    isNew,
    disk: DISK,
    primaryRoots: source.roots,
    primaryDisk: diskOf(source),
    addresses: counterpartsOf(source),
  });
  const isWritten = (path: string) => !server.awaitsData || !isInData(`${path}/`, server);
  const wanted = plan.changes.filter(({ path }) => isWritten(path));
  const lackingWith = async (tree: Tree) => (await server.lacking?.(tree, source.needs)) ?? [];
  const unchanged = async (notes: string[]): Promise<Comparison> => {
    const lacking = await lackingWith(readTree(server.roots, DISK));
    const findings = { differences: [], digest: '', ...faultFindings([], lacking), notes };
    return { findings, directories: [], changes: [] };
  };

  if (!hasFiles) return await unchanged([`keeps its own configuration, since ${NO_FILES}`]);
  const why = keepsFiles ? 'you asked for that' : isNew && (await whyKept(wanted));
  if (why) {
    const hint = "Run `koi-setup copy-config` to see how it differs from the primary's";
    const notes = wanted.length === 0 ? [] : [`keeps its own configuration, since ${why}. ${hint}`];
    return await unchanged(notes);
  }

  const directories = plan.next.directories.filter((path) => isWritten(path) && !existsSync(path));
  const changes = wanted.map((change) => withPathAndMode(change, plan.next, source, server));
  const barred = directories.filter((path) => !mayCreateFilesIn(path));
  const differences = wanted.map(({ path, before, after, difference }) => ({
    path,
    lines: [
      ...(before === undefined ? ['(a new file)'] : []),
      ...(after === undefined ? ['(the primary has no such file, so it will be removed)'] : []),
      ...difference.map((line) => Buffer.from(line, 'latin1').toString()),
    ],
  }));
  const obstacles = [
    ...(barred.length > 0
      ? barred.map(
          (path) =>
            `the primary's configuration includes ${path}, which does not exist on this host: run mkdir -p ${path}`,
        )
      : changes.flatMap((change) => whyNotWritable(change) ?? [])),
    ...(await obstaclesTo(plan, source, server, isNew)),
  ];
  const findings = {
    differences,
    digest: hash('sha256', JSON.stringify(differences)).slice(0, 16),
    ...faultFindings(obstacles, await lackingWith(plan.next)),
    notes: [...plan.notes],
  };
  return { findings, directories, changes };
}

/**
 * Creates the directories and applies the file changes that this user is allowed to make. Resolves with the rest, which
 * only root can make. Throws if a file no longer has its expected old text.
 */
export async function putInPlace({
  directories,
  changes,
}: Omit<Comparison, 'findings'>): Promise<readonly RootChange[]> {
  const isOwn = ({ path }: RootChange) => mayCreateFilesIn(dirname(path));
  const own = changes.filter(isOwn);
  for (const directory of [...directories, ...own.map(({ path }) => dirname(path))]) {
    if (mkdirSync(directory, { recursive: true, mode: 0o755 }) !== undefined)
      await syncPath(dirname(directory));
  }
  for (const change of own) {
    const { path, before, after, mode } = change;
    if (!(await replaceKeepingFormer(path, { before, after, mode })))
      throw new Error(`${path} changed while koi was replacing it`);
  }
  return changes.filter((change) => !own.includes(change));
}

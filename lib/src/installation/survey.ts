// Makes this host's manifest for a scope. A survey that follows an earlier one reads only the files that have changed.
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { lstatSync, readlinkSync } from 'node:fs';
import { deflateSync, inflateSync } from 'node:zlib';
import { deepEqual } from '../base/deep-equal.ts';
import { digestOfOpenFile, MISSING, unless, withRegularFile } from '../base/files.ts';
import type { Duration } from '../base/time.ts';
import { accountsStamp, attributesAt } from './file-attributes.ts';
import { type ImpliedPaths, impliedPathsOf, withImpliedPaths } from './implied-paths.ts';
import { filesOfPackages } from './installed-packages.ts';
import {
  decodeManifest,
  digestOfManifest,
  type Entry,
  encodeManifest,
  MANIFEST_BYTES_MAX,
  type Manifest,
} from './manifest.ts';
import type { Narrowing, Scope } from './scope.ts';
import { findSuppliers, type Suppliers, supplierOf, widenScope } from './suppliers.ts';
import { type FoundFile, systemPath, TooLargeError, type Tree, walkTree } from './tree-walk.ts';

/** Timestamps are coarse, so a file that has changed this recently can change again and keep its timestamp. */
const SETTLES_AFTER: Duration = 2_000;

export interface Survey {
  /** The encoded manifest, and its digest. */
  readonly manifest: Uint8Array;
  readonly digest: string;
  /** Changes whenever a file or a package does. It is empty if a file has changed too recently to rely on that. */
  readonly stamp: string;
  /** A list of `KnownFile`, encoded. */
  readonly known: Uint8Array;
  /** Identifies the users and groups whose names appear in the ACLs in `known`. */
  readonly accounts: string;
  readonly suppliers: Suppliers;
  readonly implied?: ImpliedPaths;
}

/** What a survey has read of a file or a directory. It holds for as long as the status stays the same. */
type KnownFile = readonly [status: string, content: string, attributes?: string];

type KnownFiles = ReadonlyMap<string, KnownFile>;

/** Returns a text that changes whenever a file does. It includes the ctime, which nobody can set back. */
function statusOf({ stats }: FoundFile): string {
  return `${stats.dev} ${stats.ino} ${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`;
}

/** Returns the first 48 bits of a file's digest: enough to detect a change, and short enough for a manifest. */
function shortDigestOf(place: string): string | undefined {
  return withRegularFile(systemPath(place), digestOfOpenFile)?.slice(0, 8);
}

/** Returns a function that looks up the name of a user or a group, since the numbers differ between hosts. */
function namerOf(database: 'passwd' | 'group', numbers: readonly number[]) {
  const keys = [...new Set(numbers)].map(String);
  const { stdout } = keys.length === 0 ? { stdout: '' } : spawnSync('getent', [database, ...keys]);
  const lines = String(stdout ?? '').split('\n');
  const names = new Map(lines.map((line) => line.split(':')).map(([name, , id]) => [id, name]));
  return (number: number) => names.get(`${number}`) ?? `${number}`;
}

/** Returns a function that gives the field `access` for each of these files. */
function accessReaderFor(files: readonly Pick<FoundFile, 'stats'>[]) {
  const userOf = namerOf(
    'passwd',
    files.map(({ stats }) => stats.uid),
  );
  const groupOf = namerOf(
    'group',
    files.map(({ stats }) => stats.gid),
  );
  return ({ stats }: Pick<FoundFile, 'stats'>) => {
    const mode = stats.isSymbolicLink() ? '' : (stats.mode & 0o7777).toString(8);
    return `${mode}:${userOf(stats.uid)}:${groupOf(stats.gid)}`;
  };
}

/** Returns a function that gives the field `attributes` for each of these files. */
function attributesReaderFor(files: readonly FoundFile[], known: KnownFiles = new Map()) {
  const knownOf = (file: FoundFile) => known.get(statusOf(file))?.[2];
  const unread = files.filter((one) => !one.stats.isSymbolicLink() && knownOf(one) === undefined);
  const texts = attributesAt(unread.map(({ place }) => place));
  return (file: FoundFile) => {
    const text = texts.get(file.place);
    return knownOf(file) ?? (text && hash('sha256', text, 'base64url').slice(0, 8));
  };
}

function contentOf(file: FoundFile, known: KnownFiles) {
  const { stats, place } = file;
  if (stats.isDirectory()) return { kind: 'directory', content: '' } as const;
  if (stats.isFile())
    return {
      kind: 'file',
      content: known.get(statusOf(file))?.[1] ?? shortDigestOf(place),
    } as const;
  const content = unless(MISSING, () => readlinkSync(systemPath(place), 'latin1'));
  return { kind: 'link', content } as const;
}

/** Describes those of these places that exist, without following a link at their end. */
export function entriesAt(places: readonly string[]): readonly Entry[] {
  const files = places.flatMap((place) => {
    const stats = unless(MISSING, () => lstatSync(systemPath(place)));
    return stats ? { path: place, place, stats } : [];
  });
  const accessOf = accessReaderFor(files);
  const attributesOf = attributesReaderFor(files);
  return files.map((file) => {
    const { kind, content = '' } = contentOf(file, new Map());
    return {
      path: file.path,
      kind,
      content,
      access: accessOf(file),
      attributes: attributesOf(file),
    };
  });
}

function ownersOfFiles(packages: Manifest['packages']): ReadonlyMap<string, string> {
  if (packages.length === 0) return new Map();
  const lists = filesOfPackages(packages.map(({ name }) => name));
  return new Map([...lists].flatMap(([name, paths]) => paths.map((path) => [path, name] as const)));
}

/**
 * Surveys a scope on this host, with the paths that its packages imply. Returns `earlier` itself if nothing has changed
 * since. Throws a `TooLargeError`, or another error if a file or the package database cannot be read.
 */
export function surveyInstallation(
  named: Scope,
  earlier?: Survey,
  narrow: Narrowing = (scope) => scope,
): Survey {
  const surveyWith = (implied: ImpliedPaths, last: Survey | undefined) => {
    const begunAt = Date.now();
    return surveyTree(walkTree(narrow(withImpliedPaths(named, implied))), last, begunAt);
  };
  // The suppliers are known only after a walk. They seldom change, so a second walk is seldom needed.
  const assumed = earlier?.implied ?? {};
  const first = surveyWith(assumed, earlier);
  if (first === earlier) return earlier;
  const { scope, entries } = decodeManifest(first.manifest);
  const implied = impliedPathsOf(named, scope, entries);
  return { ...(deepEqual(implied, assumed) ? first : surveyWith(implied, first)), implied };
}

/** Reads the files of a walk that began at `begunAt`. */
export function surveyTree(tree: Tree, earlier?: Survey, begunAt = Date.now()): Survey {
  const isSettled = ({ stats }: FoundFile) => Math.abs(stats.ctimeMs - begunAt) > SETTLES_AFTER;
  const { files, targets, mounts } = tree;
  const { managed: _, ...named } = tree.scope;
  const suppliers = findSuppliers(files, earlier?.suppliers);
  const { scope, packages } = widenScope(named, suppliers);
  const statuses = files
    .map((file) => `${file.place} ${statusOf(file)} ${file.target} ${file.targetMount}`)
    .join('\0');
  const accounts = accountsStamp();
  const stamp = hash(
    'sha256',
    JSON.stringify([scope, packages, mounts, suppliers.stamp, accounts]) + statuses,
  );
  if (stamp === earlier?.stamp) return earlier;

  const read: KnownFile[] = earlier ? JSON.parse(inflateSync(earlier.known).toString()) : [];
  const known = new Map(read.map((one) => [one[0], one]));
  const settled: KnownFile[] = [];
  const accessOf = accessReaderFor(files);
  const attributesOf = attributesReaderFor(
    files,
    accounts === earlier?.accounts ? known : undefined,
  );
  const owners = ownersOfFiles(files.length === 0 ? [] : packages);
  const entries = files.flatMap((file): Entry[] => {
    const { kind, content } = contentOf(file, known);
    if (content === undefined) return [];
    const attributes = attributesOf(file);
    if (attributes !== undefined && isSettled(file))
      settled.push([statusOf(file), content, attributes]);
    const { path, place } = file;
    // Installation scripts keep their notes in hidden files, such as /etc/redmine/.instances.
    const owner =
      owners.get(path) ?? owners.get(place) ?? owners.get(path.replace(/\/\.[^/]+$/, ''));
    const supplier = supplierOf(file, suppliers);
    return [
      {
        path,
        kind,
        content,
        access: accessOf(file),
        attributes,
        ...(owner && { package: owner }),
        ...(supplier && scope.packages.includes(supplier) && { supplier }),
        ...(file.target === '' && { dangles: true as const }),
        ...(file.targetMount && { targetMount: file.targetMount }),
      },
    ];
  });
  const manifest = encodeManifest({ scope, packages, targets, mounts, entries });
  if (manifest.length > MANIFEST_BYTES_MAX)
    throw new TooLargeError(
      scope.paths.join(', '),
      `${files.length.toLocaleString('en')} files, ` +
        `whose names take up more than ${MANIFEST_BYTES_MAX / 1e6} MB even when compressed`,
    );
  return {
    manifest,
    digest: digestOfManifest(manifest),
    stamp: files.every(isSettled) ? stamp : '',
    known: deflateSync(JSON.stringify(settled), { level: 1 }),
    accounts,
    suppliers,
  };
}

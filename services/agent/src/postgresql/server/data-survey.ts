// Lists the files in and around the data directory, with links resolved. spare-files.ts decides what that means.
import { existsSync, lstatSync } from 'node:fs';
import { endianness } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { clusterIdentityIn } from '../../core/stored/stored-value.ts';
import { mountPointsIn, realPathOf } from '../../io/data-directory.ts';
import type { Task } from '../../io/database.ts';
import { readMark } from '../../io/mark-file.ts';
import { isSameFile, mayAccess, namesIn, textOf } from '../../io/owned-files.ts';
import { isWalName } from '../core/own-names.ts';
import {
  type ClassifiedFiles,
  classifyFiles,
  displacedFiles,
  isOwnWorkDirectory,
  isTablespaceName,
  isWithin,
  type Obstacle,
  objectionToCopy,
  obstacleToRewind,
  pathsText,
  WORK_NAMES,
  type WorkDirectory,
} from '../core/spare-files.ts';
import { readControl } from './control-data.ts';
import type { Instance } from './instance.ts';
import { identityOf } from './origin-file.ts';
import { askSetting, hasData } from './places.ts';

/** Logs that koi leaves these foreign files in the directory untouched. Logs nothing if there are none. */
export function logForeignFiles(directory: string, foreign: readonly string[], task: Task): void {
  if (foreign.length > 0)
    task.say(`leaving these files in ${directory} untouched: ${pathsText(foreign)}`);
}

function entryOf(path: string) {
  return lstatSync(path, { throwIfNoEntry: false });
}

function namesInDirectory(path: string): readonly string[] | undefined {
  return entryOf(path)?.isDirectory() ? namesIn(path) : undefined;
}

/** Whether this directory, or one directly in it, is a data directory. Debian's are two levels below postgres' home. */
function holdsCluster(path: string): boolean {
  const names = mayAccess(path, 'read') ? namesInDirectory(path) : undefined;
  return names !== undefined && ['', ...names].some((name) => hasData(join(path, name)));
}

/** The target of a link; undefined if the path is none, or leads nowhere. */
function targetOf(path: string): string | undefined {
  return entryOf(path)?.isSymbolicLink() && existsSync(path) ? realPathOf(path) : undefined;
}

/** Returns the real directory of the WAL if pg_wal is a working link, or else undefined. */
export function linkedWalOf(data: string): string | undefined {
  return targetOf(join(data, 'pg_wal'));
}

/**
 * Returns the real directories of the tablespaces, from the links in pg_tblspc. The server has no other record of them.
 */
export function linkedTablespacesOf(data: string): readonly string[] {
  const links = join(data, 'pg_tblspc');
  return namesIn(links).flatMap(
    (name) => (/^\d+$/.test(name) && targetOf(join(links, name))) || [],
  );
}

/** Those of the paths that are below the data directory, relative to it. */
function below(data: string, paths: readonly string[]): readonly string[] {
  const home = realPathOf(data);
  const inside = paths.filter((path) => path !== home && isWithin(path, home));
  return inside.map((path) => relative(home, path));
}

function linkTargetsOf(data: string): readonly string[] {
  return [...linkedTablespacesOf(data), linkedWalOf(data) ?? ''];
}

/**
 * Lists a data directory, and classifies its files as the database's own (`spare`), foreign, or configuration. `copy`:
 * the directory with the data's replacement, whose tablespaces and WAL are in their final places already.
 */
export function surveyData(data: string, copy = data): ClassifiedFiles {
  return classifyFiles({
    namesIn: (path) => (path === '' ? namesIn(data) : namesInDirectory(join(data, path))),
    used: below(data, [data, copy].flatMap(linkTargetsOf)),
  });
}

/** Returns the paths of the TLS certificate and key that the server will use after the copy. */
async function certificateFiles(
  { data, places }: Instance,
  copy: string,
): Promise<readonly string[]> {
  const directory = isSameFile(places.configuration, data) ? copy : places.configuration;
  const ask = (name: string) =>
    askSetting(places.bin, name, copy, join(directory, 'postgresql.conf'));
  const answers = await Promise.all(['ssl_cert_file', 'ssl_key_file'].map(ask));
  return answers.map(({ out }) => resolve(data, out));
}

/**
 * Returns the foreign files of the data directory that have to move aside because `copy` has the same relative paths.
 * The host's keys, its passfile, tablespaces, mount points and other clusters stay.
 */
export async function findDisplaced(instance: Instance, copy: string): Promise<readonly string[]> {
  const { data, settings } = instance;
  const { foreign } = surveyData(data, copy);
  const used = [
    ...(await certificateFiles(instance, copy)),
    ...[data, copy].flatMap(linkTargetsOf),
    settings.passfile,
    settings.tlsCa,
  ];
  // A link has to stay as well as its target.
  const paths = used.flatMap((path) => [path.replace(data, realPathOf(data)), realPathOf(path)]);
  const pinned = [
    ...below(data, [...paths, ...mountPoints()]),
    ...foreign.filter((path) => holdsCluster(join(data, path))),
  ];
  return displacedFiles(foreign, (path) => entryOf(join(copy, path)) !== undefined, pinned);
}

function foreignPathsIn(directory: string, isOwn: (name: string) => boolean): readonly string[] {
  const names = namesIn(directory).filter((name) => !isOwn(name) && name !== 'lost+found');
  return names.map((name) => join(directory, name));
}

/** Whether the data directory has an entry with this reserved name, such as koi.new, that koi has not made. */
export function isForeignWorkDirectory(data: string, name: WorkDirectory['name']): boolean {
  const path = join(data, name);
  if (entryOf(path) === undefined) return false;
  return !isOwnWorkDirectory({
    name,
    names: namesInDirectory(path),
    sharesWal: isSameFile(join(path, 'pg_wal'), join(data, 'pg_wal')),
    hasData: hasData(data),
    state: readMark(data, false).state,
  });
}

/** Throws if somebody else's file in the data directory has the name of one of koi's work directories. */
export function checkWorkNames(data: string): void {
  const name = WORK_NAMES.find((one) => isForeignWorkDirectory(data, one));
  if (name !== undefined)
    throw new Error(
      `koi needs the path ${join(data, name)}, but a file that koi did not create is in the way: move it elsewhere`,
    );
}

function mountPoints(): readonly string[] {
  return mountPointsIn(textOf('/proc/self/mountinfo') ?? '');
}

function mountsBelow(data: string): readonly string[] {
  return below(data, mountPoints());
}

/**
 * Returns the system identifier of the data. pg_controldata reads only the file of its own version, but in every
 * version that file starts with this number.
 */
async function systemOf({ data, places }: Instance): Promise<string | undefined> {
  if (Number.parseInt(textOf(join(data, 'PG_VERSION')) ?? '', 10) === places.version)
    return (await readControl(places))?.identity;
  const bytes = Buffer.from(textOf(join(data, 'global/pg_control'), 'latin1') ?? '', 'latin1');
  if (bytes.length < 8) return undefined;
  return `${endianness() === 'LE' ? bytes.readBigUInt64LE() : bytes.readBigUInt64BE()}`;
}

/**
 * Rejects with the reason if a copy of the primary must not replace this host's data directory, for example because it
 * holds another database.
 */
export async function checkCopyTarget(instance: Instance): Promise<void> {
  const { data, invocation } = instance;
  const files = surveyData(data);
  const objection = objectionToCopy({
    data,
    state: readMark(data, false).state,
    hasData: hasData(data),
    clusterIdentity: clusterIdentityIn(invocation.value)?.database,
    identity: identityOf(data, await systemOf(instance)),
    files,
    clusters: files.foreign.filter((path) => holdsCluster(join(data, path))),
    mounts: mountsBelow(data),
  });
  if (objection !== undefined) throw new Error(objection);
}

/** Returns why pg_rewind must not run on this host's data (foreign files or a mount point), or undefined if it may. */
export function findRewindObstacle({ data, places }: Instance): Obstacle | undefined {
  const spaces = linkedTablespacesOf(data);
  const isOwn = (name: string) => isTablespaceName(name, places.version);
  return obstacleToRewind({
    data,
    files: surveyData(data),
    mounts: mountsBelow(data),
    hasSpaces: spaces.length > 0,
    linked: [
      ...foreignPathsIn(realPathOf(join(data, 'pg_wal')), isWalName),
      ...spaces.flatMap((space) => foreignPathsIn(space, isOwn)),
    ],
  });
}

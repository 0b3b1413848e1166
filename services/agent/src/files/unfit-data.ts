// R9: finds the places and the data that copies of single files cannot protect.
import { closeSync, constants, openSync, readFileSync, readSync, realpathSync } from 'node:fs';
import { basename } from 'node:path';
import { GONE, unless } from '@koi/lib/base/files';
import { bytesOf } from '@koi/lib/base/raw-path';
import { isWithin } from '@koi/lib/services/file-directories';
import { parentOf, type RawPath } from './core/paths.ts';
import type { Fragile } from './core/snapshot.ts';
import { openDirectory, shown, statusOf } from './open-directory.ts';

/** Names in the data directories of PostgreSQL, MariaDB, MySQL, Redis and MongoDB. */
const DATABASE_FILES = [
  'PG_VERSION',
  'ibdata1',
  'aria_log_control',
  'dump.rdb',
  'appendonlydir',
  'WiredTiger',
];

const SHARED_TYPES =
  /^(nfs4?|cifs|smb3|ceph|gfs2|ocfs2|fuse\.(glusterfs|sshfs|ceph-fuse|s3fs|rclone))$/;

/** Returns the types of the mounted file systems, by their mount points. */
export function readMounts(): ReadonlyMap<RawPath, string> {
  const lines = readFileSync('/proc/self/mounts', 'latin1').trimEnd().split('\n');
  const unescaped = (text: string) =>
    text.replaceAll(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));
  return new Map(
    lines.map((line) => line.split(' ')).map(([, path = '', type = '']) => [unescaped(path), type]),
  );
}

/** Returns where the file system of a path is mounted. */
export function mountOf(path: RawPath, mounts: ReadonlyMap<RawPath, string>): RawPath {
  return path === '' || mounts.has(path) ? path || '/' : mountOf(parentOf(path), mounts);
}

/** Returns why a directory's place is refused, as the words after its path. */
export function objectionToPlace(
  path: RawPath,
  isCopied: (path: RawPath) => boolean,
  mounts: ReadonlyMap<RawPath, string>,
): string | undefined {
  const real = unless(GONE, () => realpathSync.native(bytesOf(path), 'latin1')) ?? path;
  if (real !== path) return `is reached through a symbolic link: use ${shown(real)} instead`;
  if (statusOf(path)?.isDirectory() === false)
    return 'is not a directory: use the directory that contains it';
  const type = mounts.get(mountOf(path, mounts)) ?? '';
  if (SHARED_TYPES.test(type))
    return `is on ${type}, which may be shared between the hosts: a shared directory does not need to be copied`;
  const inner = [...mounts.keys()].find(
    (one) => one !== path && isWithin(one, path) && isCopied(one),
  );
  return (
    inner &&
    `contains a mount point, ${shown(inner)}: exclude it, or list the directories one by one`
  );
}

export function isDatabaseFile(path: RawPath): boolean {
  return DATABASE_FILES.includes(basename(path));
}

/** Returns a file of an SQL database in whose data directory a path lies. */
export function databaseAbove(path: RawPath): RawPath | undefined {
  const parent = parentOf(path);
  if (parent === '') return undefined;
  return [`${parent}/PG_VERSION`, `${parent}/ibdata1`].find(statusOf) ?? databaseAbove(parent);
}

/**
 * The entries by which koi recognises a Git repository and a maildir. The files in such a directory are consistent only
 * if they are all from the same moment.
 */
const SIGNATURES = [
  { kind: 'git', names: ['HEAD', 'objects', 'refs'] },
  { kind: 'maildir', names: ['cur', 'new', 'tmp'] },
] as const;

/**
 * Returns the SQLite database, Git repository or maildir to which a path belongs, or undefined. It looks at the disk
 * only if the path's name suggests one of these.
 */
export function fragileAt(path: RawPath): Fragile | undefined {
  const [parent, name] = [parentOf(path), basename(path)];
  const signature = SIGNATURES.find(({ names }) => names.some((one) => one === name));
  const hasSignature = (directory: RawPath) =>
    signature?.names.every((one) => statusOf(`${directory}/${one}`));
  // The folders of a maildir are maildirs too.
  if (signature)
    return hasSignature(parent) && !hasSignature(parentOf(parent))
      ? { kind: signature.kind, path: parent }
      : undefined;
  const database = /^(.*)-(?:wal|shm|journal)$|^(.*\.(?:db3?|sqlite3?|s3db|sqlitedb))$/is
    .exec(path)
    ?.slice(1)
    .find(Boolean);
  return database !== undefined && isSqlite(database)
    ? { kind: 'sqlite', path: database }
    : undefined;
}

function isSqlite(path: RawPath): boolean {
  if (!statusOf(path)?.isFile()) return false;
  using parent = openDirectory(parentOf(path));
  const flags = constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const file =
    parent && unless(GONE, () => openSync(bytesOf(`${parent.path}/${basename(path)}`), flags));
  if (file === undefined) return false;
  try {
    const start = Buffer.alloc(13);
    readSync(file, start);
    return start.toString() === 'SQLite format';
  } finally {
    closeSync(file);
  }
}

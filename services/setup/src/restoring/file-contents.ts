// Reads and syncs files that an application may change at any moment. No call here follows a link or waits for a pipe.
import { createHash } from 'node:crypto';
import {
  type BigIntStats,
  closeSync,
  constants,
  fstatSync,
  fsyncSync,
  openSync,
  readlinkSync,
  readSync,
} from 'node:fs';
import { bytesOf } from '@koi/lib/base/raw-path';
import { namesIn, statusOf, unless } from '../own-host/user-files.ts';

const CHUNK = Buffer.alloc(2 ** 20);

/** Returns the result of `read`, or undefined if there is no regular file at this path. */
function withFile<Result>(path: string, read: (file: number) => Result): Result | undefined {
  const flags = constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const file = unless(['ENOENT', 'ELOOP', 'ENXIO', 'ENAMETOOLONG'], () =>
    openSync(bytesOf(path), flags),
  );
  if (file === undefined) return undefined;
  try {
    return fstatSync(file).isFile() ? read(file) : undefined;
  } finally {
    closeSync(file);
  }
}

function digestOf(file: number): string {
  const hash = createHash('sha256');
  for (let size = readSync(file, CHUNK); size > 0; size = readSync(file, CHUNK))
    hash.update(CHUNK.subarray(0, size));
  return hash.digest('hex');
}

/** Returns the first 16 bytes of a file, or an empty text if there is no such file. */
export function headerOf(path: string): string {
  return (
    withFile(path, (file) => CHUNK.toString('latin1', 0, readSync(file, CHUNK, 0, 16, 0))) ?? ''
  );
}

export function isSameKind(one: BigIntStats, other: BigIntStats): boolean {
  return one.isFile() ? other.isFile() : one.isSymbolicLink() && other.isSymbolicLink();
}

/** Whether a live file has the content of a copy. If so, it is synced, because the copy is about to be deleted. */
export function hasContentOf(live: string, copy: string): boolean {
  const [present, own] = [statusOf(live), statusOf(copy)];
  if (!present || !own || !isSameKind(own, present) || own.size !== present.size) return false;
  if (own.isSymbolicLink()) {
    const target = unless(['ENOENT', 'EINVAL'], () => readlinkSync(bytesOf(live), 'latin1'));
    return target === readlinkSync(bytesOf(copy), 'latin1');
  }
  const isEqual = withFile(live, (file) => {
    if (digestOf(file) !== withFile(copy, digestOf)) return false;
    fsyncSync(file);
    return true;
  });
  return isEqual === true;
}

export function syncDirectory(path: string): void {
  const directory = openSync(bytesOf(path), constants.O_DIRECTORY);
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

/** Syncs everything at or below a path that only root can reach. A database may share the rest of the file system. */
export function syncTree(path: string): void {
  const status = statusOf(path);
  if (status?.isFile()) withFile(path, fsyncSync);
  if (!status?.isDirectory()) return;
  for (const name of namesIn(path)) syncTree(`${path}/${name}`);
  syncDirectory(path);
}

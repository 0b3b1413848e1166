// Reads and syncs files that an application may change at any moment. No call here follows a link or waits for a pipe.
import { type BigIntStats, fsyncSync, readlinkSync } from 'node:fs';
import { digestOfOpenFile, syncDirectoryNow, unless, withRegularFile } from '@koi/lib/base/files';
import { bytesOf } from '@koi/lib/base/raw-path';
import { namesIn, statusOf } from '../own-host/user-files.ts';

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
  const isEqual = withRegularFile(bytesOf(live), (file) => {
    if (digestOfOpenFile(file) !== withRegularFile(bytesOf(copy), digestOfOpenFile)) return false;
    fsyncSync(file);
    return true;
  });
  return isEqual === true;
}

/** Syncs everything at or below a path that only root can reach. A database may share the rest of the file system. */
export function syncTree(path: string): void {
  const status = statusOf(path);
  if (status?.isFile()) withRegularFile(bytesOf(path), fsyncSync);
  if (!status?.isDirectory()) return;
  for (const name of namesIn(path)) syncTree(`${path}/${name}`);
  syncDirectoryNow(bytesOf(path));
}

// R5: moves files into a directory that an application uses. No call here can overwrite a file, so not even one that
// the application writes in the same moment is lost.
import { linkSync, mkdirSync, renameSync, unlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { unless } from '@koi/lib/base/files';
import { bytesOf } from '@koi/lib/base/raw-path';
import { statusOf } from '../own-host/user-files.ts';
import type { Finding } from './file-comparison.ts';
import { hasContentOf, syncTree } from './file-contents.ts';

/** Returns a text that changes when a file is written or exchanged, but not when it is renamed. */
export function versionOf(path: string): string | undefined {
  const status = statusOf(path);
  return status && `${status.ino} ${status.size} ${status.mtimeNs}`;
}

/** Adds all files of a finding, or none if the application has taken one of their names. Returns whether it has. */
export function addAll({ live, copy, names }: Finding): boolean {
  // R4: a file gets its name only when its content is on the disk.
  for (const name of names) syncTree(`${copy}/${name}`);
  const isAdded = names.every((name) => {
    const [from, to] = [`${copy}/${name}`, `${live}/${name}`];
    return add(from, to) || hasContentOf(to, from);
  });
  if (isAdded) return true;
  // The logs of a database must not stay next to another one that the application has just created.
  for (const name of names)
    if (statusOf(`${live}/${name}`)?.ino === (statusOf(`${copy}/${name}`)?.ino ?? -1n))
      unlinkSync(bytesOf(`${live}/${name}`));
  return false;
}

/**
 * Replaces the file `to` with `from`, unless it has changed since `version`. The replaced file moves to `former`.
 * Returns whether it was replaced.
 */
export function replace(from: string, to: string, version: string, former: string): boolean {
  syncTree(from);
  if (versionOf(to) !== version) return false;
  mkdirSync(bytesOf(dirname(former)), { recursive: true, mode: 0o700 });
  // A rename onto the file would leave no gap, but could destroy a version that has just taken its place.
  renameSync(bytesOf(to), bytesOf(former));
  let isReplaced = false;
  try {
    isReplaced = versionOf(former) === version && add(from, to);
  } finally {
    if (!isReplaced) add(former, to);
  }
  return isReplaced;
}

/** Returns false if the name is taken. */
function add(from: string, to: string): boolean {
  const isAdded = unless(['EEXIST', 'ENOTEMPTY', 'ENOTDIR'], () => {
    (statusOf(from)?.isDirectory() ? renameSync : linkSync)(bytesOf(from), bytesOf(to));
    return true;
  });
  return isAdded === true;
}

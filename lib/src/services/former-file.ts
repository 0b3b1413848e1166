// Replaces a configuration file, and keeps the former one next to it. Servers skip names that start with a dot when
// they read a directory.
import { readFile, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { ignoring, syncPath } from '../base/files.ts';
import { replaceFile } from '../base/replace-file.ts';

export interface Replacement {
  /** With one character for each byte. Undefined: the file does not exist. */
  readonly before: string | undefined;
  readonly after: string | undefined;
  readonly mode: number;
  readonly owner?: { readonly uid: number; readonly gid: number };
}

function textOf(path: string): Promise<string | undefined> {
  return readFile(path, 'latin1').catch(ignoring(['ENOENT']));
}

/**
 * Changes a file's text from `before` to `after` atomically, or removes the file if `after` is undefined. Saves
 * `before` next to it as `.NAME.koi-former`. After a power cut the file has the old text or the new one. Returns false,
 * and leaves the file alone, if its text is no longer `before`.
 */
export async function replaceKeepingFormer(
  path: string,
  { before, after, mode, owner }: Replacement,
): Promise<boolean> {
  if (before !== undefined) {
    const former = join(dirname(path), `.${basename(path)}.koi-former`);
    await replaceFile(former, Buffer.from(before, 'latin1'), { mode: 0o600, owner });
  }
  const isUnchanged = async () => (await textOf(path)) === before;
  if (after !== undefined)
    return await replaceFile(path, Buffer.from(after, 'latin1'), { mode, owner, isUnchanged });
  if (!(await isUnchanged())) return false;
  await rm(path, { force: true });
  await syncPath(dirname(path));
  return true;
}

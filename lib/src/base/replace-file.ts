// Replaces a file by writing a draft and renaming it, so that a reader finds the old content or the new one.
import { randomBytes } from 'node:crypto';
import { renameSync, writeFileSync } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { syncPath } from './files.ts';

type Content = string | Uint8Array;

/** The options for creating a file. */
export interface NewFile {
  /** Absent: 644, less the umask. */
  readonly mode?: number | undefined;
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
  /** Skips fsync, for a file that need not survive a power cut. */
  readonly isVolatile?: boolean;
}

interface Replacement extends NewFile {
  /**
   * A fixed path for the temporary file, if there is a single writer. Crashes then leave one draft at most, which koi
   * recognises.
   */
  readonly draft?: string;
  /** Called just before the rename, since people may edit the file meanwhile. False cancels the replacement. */
  isUnchanged?(): boolean | Promise<boolean>;
}

/**
 * Returns a random path for a temporary file next to `path`. Its name starts with a dot, so servers skip it when they
 * read the directory.
 */
export function draftPathOf(path: string): string {
  return join(dirname(path), `.${basename(path)}.${randomBytes(6).toString('hex')}`);
}

/**
 * Creates a file with this content, mode and owner, and syncs it unless it is volatile. Rejects with EEXIST if anything
 * has this path, even a link.
 */
export async function createFile(path: string, content: Content, options: NewFile): Promise<void> {
  const { mode, owner, isVolatile } = options;
  await using file = await open(path, 'wx', mode === undefined ? 0o644 : 0o600);
  await file.writeFile(content);
  if (owner !== undefined) await file.chown(owner.uid, owner.gid);
  if (mode !== undefined) await file.chmod(mode & 0o777);
  if (!isVolatile) await file.sync();
}

/** Renames a file and syncs the target's directory, so that the rename survives a power cut. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncPath(dirname(to));
}

/**
 * Replaces or creates a file atomically, by renaming a temporary file. Unless the file is volatile, a power cut leaves
 * the old content or the new one, and after the call the new one. Returns false, and changes nothing, if
 * `options.isUnchanged` returns false.
 */
export async function replaceFile(
  path: string,
  content: Content,
  options: Replacement = {},
): Promise<boolean> {
  const { draft = draftPathOf(path), isUnchanged = () => true, isVolatile } = options;
  const discard = () => rm(draft, { force: true });
  await discard();
  try {
    await createFile(draft, content, options);
    const isWanted = await isUnchanged();
    await (isWanted ? (isVolatile ? rename : renameDurably)(draft, path) : discard());
    return isWanted;
  } catch (error) {
    await discard();
    throw error;
  }
}

/** Replaces a small file in one of koi's own directories in /run atomically. The call blocks, and does no fsync. */
export function replaceRunFile(path: string, content: Content, mode = 0o666): void {
  writeFileSync(`${path}.new`, content, { mode });
  renameSync(`${path}.new`, path);
}

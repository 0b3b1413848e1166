// Replaces a file by writing a draft and renaming it, so that a reader finds the old content or the new one.
import { randomBytes } from 'node:crypto';
import { renameSync, writeFileSync } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { syncPath } from './sync-path.ts';

type Content = string | Uint8Array;

export interface NewFile {
  /** Absent: 644, less the umask. */
  readonly mode?: number | undefined;
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
  /** A power cut may lose the file, so nothing is synced. */
  readonly isVolatile?: boolean;
}

interface Replacement extends NewFile {
  /** A fixed path, for a file with a single writer. Crashes then leave one draft at most, which koi recognises. */
  readonly draft?: string;
  /** Asked at the last moment, since people may edit the file meanwhile. */
  isUnchanged?(): boolean | Promise<boolean>;
}

/** A new name next to a path. It starts with a dot, so servers skip it when they read the directory. */
export function draftOf(path: string): string {
  return join(dirname(path), `.${basename(path)}.${randomBytes(6).toString('hex')}`);
}

/** Rejects with EEXIST if anything has this path, even a link. */
export async function createFile(path: string, content: Content, options: NewFile): Promise<void> {
  const { mode, owner, isVolatile } = options;
  await using file = await open(path, 'wx', mode === undefined ? 0o644 : 0o600);
  await file.writeFile(content);
  if (owner !== undefined) await file.chown(owner.uid, owner.gid);
  if (mode !== undefined) await file.chmod(mode & 0o777);
  if (!isVolatile) await file.sync();
}

/** No power cut takes this back. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncPath(dirname(to));
}

/** A power cut leaves the old content or the new one, and afterwards the new one. False: `isUnchanged` has said no. */
export async function replaceFile(
  path: string,
  content: Content,
  options: Replacement = {},
): Promise<boolean> {
  const { draft = draftOf(path), isUnchanged = () => true, isVolatile } = options;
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

/** The form that blocks, for a small file in one of koi's own directories in /run. Nothing is synced. */
export function replaceRunFile(path: string, content: Content, mode = 0o666): void {
  writeFileSync(`${path}.new`, content, { mode });
  renameSync(`${path}.new`, path);
}

// Small files that the database's user reads and writes.
import {
  accessSync,
  constants,
  existsSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { MISSING, syncPath, unless } from '@koi/lib/base/files';
import { replaceFile, replaceRunFile } from '@koi/lib/base/replace-file';

/** Whether the error means that a disk is full or a quota is exceeded. */
export function isFull(error: unknown): boolean {
  return hasCode(error, 'ENOSPC') || hasCode(error, 'EDQUOT');
}

/**
 * Returns a file's text, or undefined if there is no such file. As latin1, every byte of somebody else's file survives
 * a rewrite.
 */
export function textOf(file: string, encoding: 'utf8' | 'latin1' = 'utf8'): string | undefined {
  return unless(MISSING, () => readFileSync(file, encoding));
}

/**
 * Returns the text of a file that is usually absent, or undefined if it is. It tests for the file first, because an
 * error costs several times as much.
 */
export function rareTextOf(file: string): string | undefined {
  return statSync(file, { throwIfNoEntry: false }) && textOf(file);
}

/** Returns the names of a directory's entries, or none if there is no such directory. */
export function namesIn(directory: string): readonly string[] {
  return unless(MISSING, () => readdirSync(directory)) ?? [];
}

export function mayAccess(path: string, mode: 'read' | 'write' | 'run'): boolean {
  try {
    accessSync(path, { read: constants.R_OK, write: constants.W_OK, run: constants.X_OK }[mode]);
    return true;
  } catch {
    return false;
  }
}

/** Whether both paths lead to the same inode. False if either cannot be examined. */
export function isSameFile(one: string, other: string): boolean {
  try {
    const [first, second] = [statSync(one, { bigint: true }), statSync(other, { bigint: true })];
    return first.dev === second.dev && first.ino === second.ino;
  } catch {
    return false;
  }
}

/** When a file was last written, by the wall clock; 0 if it does not exist. */
export function writtenAt(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/** Overwrites an existing file in place. This works on a full disk, because the file already has its blocks (T1). */
export function overwriteText(file: string, text: string): void {
  writeFileSync(file, text, { flag: 'r+' });
  truncateSync(file, Buffer.byteLength(text));
}

/**
 * Writes a file atomically but without a sync, as suits a file that a boot removes. On a full disk it overwrites the
 * file in place, so a reader may then see a mix of both texts.
 */
export function replaceText(file: string, text: string, mode = 0o666): void {
  try {
    replaceRunFile(file, text, mode);
  } catch (error) {
    if (!isFull(error) || !existsSync(file)) throw error;
    overwriteText(file, text);
  }
}

/** Writes the text to a file as latin1 and syncs the file, but not its directory. */
export async function writeSynced(
  file: string,
  text: string,
  flag = 'w',
  mode = 0o600,
): Promise<void> {
  await using handle = await open(file, flag, mode);
  await handle.writeFile(text, 'latin1');
  await handle.sync();
}

/** Creates an empty flag file, and syncs it and its directory. */
export async function createDurably(file: string): Promise<void> {
  await writeSynced(file, '');
  await syncPath(dirname(file));
}

/** Removes a file if it exists, and syncs its directory, so that no power cut brings the file back. */
export async function removeDurably(file: string): Promise<void> {
  await rm(file, { force: true });
  if (existsSync(dirname(file))) await syncPath(dirname(file));
}

/**
 * Replaces a file and keeps its mode. After a power cut it has the old text or the new one. With `before`, it is
 * replaced only if it still has that text at the last moment. Resolves with whether it was replaced.
 */
export async function replaceDurably(
  file: string,
  text: string,
  before?: string,
): Promise<boolean> {
  return await replaceFile(file, Buffer.from(text, 'latin1'), {
    mode: statSync(file, { throwIfNoEntry: false })?.mode,
    // The suffix is not .new, which people use for their own drafts.
    draft: `${file}.koi-new`,
    isUnchanged: () => before === undefined || textOf(file, 'latin1') === before,
  });
}

/**
 * Overwrites a file in place and syncs it, which needs no free space. The text is padded with newlines to the old size,
 * so that a power cut cannot leave the end of the old text.
 */
export async function overwriteLines(file: string, text: string): Promise<void> {
  const lines = text.padEnd(statSync(file).size, '\n');
  writeFileSync(file, lines, { flag: 'r+', encoding: 'latin1' });
  await syncPath(file);
}

/**
 * Replaces a short file durably and atomically, or overwrites it in place if the disk is full. It is for the few lines
 * that a takeover has to write (T1).
 */
export async function replaceLines(file: string, text: string): Promise<void> {
  try {
    await replaceDurably(file, text);
  } catch (error) {
    if (!isFull(error) || !existsSync(file)) throw error;
    await overwriteLines(file, text);
  }
}

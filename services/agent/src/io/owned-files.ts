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
import { replaceFile, replaceRunFile } from '@koi/lib/base/replace-file';
import { syncPath } from '@koi/lib/base/sync-path';

export { syncPath };

function isAbsent(error: unknown): boolean {
  return hasCode(error, 'ENOENT') || hasCode(error, 'ENOTDIR');
}

export function isFull(error: unknown): boolean {
  return hasCode(error, 'ENOSPC') || hasCode(error, 'EDQUOT');
}

/** Undefined if there is no such file. As latin1, every byte of somebody else's file survives a rewrite. */
export function textOf(file: string, encoding: 'utf8' | 'latin1' = 'utf8'): string | undefined {
  try {
    return readFileSync(file, encoding);
  } catch (error) {
    if (isAbsent(error)) return undefined;
    throw error;
  }
}

/** The same for a file that is usually absent. An error costs several times as much as this test. */
export function rareTextOf(file: string): string | undefined {
  return statSync(file, { throwIfNoEntry: false }) && textOf(file);
}

/** None if there is no such directory. */
export function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    if (isAbsent(error)) return [];
    throw error;
  }
}

export function mayAccess(path: string, mode: 'read' | 'write' | 'run'): boolean {
  try {
    accessSync(path, { read: constants.R_OK, write: constants.W_OK, run: constants.X_OK }[mode]);
    return true;
  } catch {
    return false;
  }
}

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

/** T1: the file has its room already. */
export function overwriteText(file: string, text: string): void {
  writeFileSync(file, text, { flag: 'r+' });
  truncateSync(file, Buffer.byteLength(text));
}

/** For a file that a boot removes. A reader finds the old text or the new one, unless the disk is full. */
export function replaceText(file: string, text: string, mode = 0o666): void {
  try {
    replaceRunFile(file, text, mode);
  } catch (error) {
    if (!isFull(error) || !existsSync(file)) throw error;
    overwriteText(file, text);
  }
}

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

/** For an empty file that says something by being there. */
export async function createDurably(file: string): Promise<void> {
  await writeSynced(file, '');
  await syncPath(dirname(file));
}

/** No power cut brings the file back. It need not exist. */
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
    // People call their drafts .new.
    draft: `${file}.koi-new`,
    isUnchanged: () => before === undefined || textOf(file, 'latin1') === before,
  });
}

/** Needs no room. Empty lines replace the rest of the old text, so that a power cut cannot leave a part of that. */
export async function overwriteLines(file: string, text: string): Promise<void> {
  const lines = text.padEnd(statSync(file).size, '\n');
  writeFileSync(file, lines, { flag: 'r+', encoding: 'latin1' });
  await syncPath(file);
}

/** T1: the same as `replaceDurably` for a few lines that a takeover has to write, even to a full disk. */
export async function replaceLines(file: string, text: string): Promise<void> {
  try {
    await replaceDurably(file, text);
  } catch (error) {
    if (!isFull(error) || !existsSync(file)) throw error;
    await overwriteLines(file, text);
  }
}

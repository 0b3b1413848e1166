// Makes a fingerprint of a script without reading it: a changed or replaced script has another one. Only the owner of
// a file can set its date, and nobody can give a file to another owner, so others cannot forge a fingerprint.
import { type Stats, statSync } from 'node:fs';
import { stat } from 'node:fs/promises';

/** The fingerprint of a missing file. */
export const ABSENT = '-';

/** Returns the fingerprint of a file from its status, or `ABSENT` if there is no status. */
function fingerprintFromStats(
  found: Pick<Stats, 'mtimeMs' | 'size' | 'mode' | 'ino' | 'uid'> | undefined,
): string {
  if (found === undefined) return ABSENT;
  const { mtimeMs, size, mode, ino, uid } = found;
  const owner = uid === process.geteuid?.() ? '' : `/u${uid}`;
  return `${mtimeMs}/${size}/${mode}/${ino}${owner}`;
}

/**
 * Returns a file's fingerprint, made of its modification time, size, mode, inode and owner, without reading the file.
 * Returns `ABSENT` if the file is missing or inaccessible.
 */
export async function readFingerprint(path: string): Promise<string> {
  return fingerprintFromStats(await stat(path).catch(() => undefined));
}

/** Removes the file modes from fingerprints separated by spaces, so that a chmod does not count as a change. */
export function withoutModes(prints: string): string {
  return prints.replace(/\/\d+(\/\d+(?:\/u\d+)?)(?= |$)/g, '$1');
}

/**
 * Whether a script still has this fingerprint, ignoring its mode. This is synchronous, since the script is run next.
 */
export function isUnchanged(file: string, print: string): boolean {
  const found = statSync(file, { throwIfNoEntry: false });
  return withoutModes(fingerprintFromStats(found)) === withoutModes(print);
}

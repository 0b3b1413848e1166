// Reads and writes the small files that koi's processes on one host share, and reads those of the kernel. Nothing is
// synced, because these files are worthless after a reboot.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { replaceRunFile } from '@koi/lib/base/replace-file';
import { STATE_DIRECTORY_MODE, STATE_FILE_MODE } from '@koi/lib/daemon/state-directory';

/** The content of a file. Empty if it does not exist or cannot be read. */
export function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** Writes a file atomically, so that no reader sees half of it. It is not synced. */
export function writeText(path: string, text: string): void {
  try {
    replaceRunFile(path, text, STATE_FILE_MODE);
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
    // Somebody has cleaned up /run.
    makeDirectory(dirname(path));
    replaceRunFile(path, text, STATE_FILE_MODE);
  }
}

/** Writes a file again if it is missing. Returns whether it was. */
export function restoreText(path: string, text: string): boolean {
  if (existsSync(path)) return false;
  writeText(path, text);
  return true;
}

/** Creates a directory that only this user may enter, and those above it, unless it exists. */
export function makeDirectory(path: string): void {
  mkdirSync(path, { recursive: true, mode: STATE_DIRECTORY_MODE });
}

/** Service names up to this length are kept in file names if they have no special characters. */
const PLAIN_MAX = 64;

const PLAIN = /^[A-Za-z0-9_][A-Za-z0-9_-]*$/;

/**
 * Turns the name of a service, which may contain any character, into a name for a file or a cgroup. It is safe in a
 * shell and in /sys, and an extension can be appended. No two services share one.
 */
export function fileNameOf(service: string): string {
  if (service.length <= PLAIN_MAX && PLAIN.test(service)) return service;
  const readable = service.replaceAll(/[^A-Za-z0-9_-]/g, '_').slice(0, PLAIN_MAX / 2);
  const digest = createHash('sha256').update(service).digest('hex').slice(0, 16);
  // No plain name contains a %.
  return `%${readable}-${digest}`;
}

// Copies files with GNU tar, with their owners by name, ACLs, extended attributes, hard links and holes.
import { spawnSync } from 'node:child_process';
import { bytesOf } from '@koi/lib/base/raw-path';
import { refused } from '@koi/lib/terminal/command-failure';

/** The attributes system.* are the ACLs again, with numbers in place of names. */
const TAR = "tar --file=- --acls --xattrs --xattrs-include='*' --xattrs-exclude='system.*'";
const CREATE = `${TAR} --create --format=posix --sparse --no-recursion --null`;
const EXTRACT = `${TAR} --extract --same-permissions --warning=no-timestamp`;

/**
 * Runs a script that calls tar. A warning counts as a failure, because tar only warns if it cannot keep an ACL or an
 * attribute.
 */
function runTar(script: string, directories: readonly string[], names?: readonly string[]): void {
  const words = ['--norc', '-o', 'pipefail', '-c', script, 'koi', ...directories];
  const { status, stderr, error } = spawnSync('bash', words, {
    env: { PATH: process.env['PATH'], LC_ALL: 'C' },
    stdio: [names ? 'pipe' : 'inherit', 'inherit', 'pipe'],
    ...(names && { input: bytesOf(names.map((name) => `.${name}\0`).join('')) }),
    maxBuffer: Infinity,
  });
  if (status === 0 && stderr.length === 0) return;
  const text = stderr?.toString().split('\n', 3).join('\n').trim();
  const hints = /acl_from_text/.test(text)
    ? ["create the users and groups in that file's ACL"]
    : [];
  throw refused(text || (error?.message ?? 'tar was interrupted'), ...hints);
}

/**
 * Writes an archive to standard output. It has the file `label` from `directory`, followed by the paths in `places`.
 */
export function sendArchive(directory: string, label: string, places: readonly string[]): void {
  runTar(`${CREATE} -C "$1" "$2" -C / --files-from=-`, [directory, label], places);
}

/** Unpacks standard input into a directory that only root can reach. */
export function receiveArchive(directory: string): void {
  runTar(`${EXTRACT} -C "$1"`, [directory]);
}

/** Copies only these entries of a directory to another. Each name begins with a slash, or is empty for `from`. */
export function copyEntries(from: string, names: readonly string[], to: string): void {
  runTar(`${CREATE} -C "$1" --files-from=- | ${EXTRACT} -C "$2"`, [from, to], names);
}

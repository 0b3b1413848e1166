// Copies files with GNU tar, with their owners by name, ACLs, extended attributes, hard links and holes.
import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { bytesOf, rawOf } from '@koi/lib/base/raw-path';
import { shownPath } from '@koi/lib/installation/manifest';
import { refused } from '@koi/lib/terminal/command-failure';
import { openBelow } from '../own-host/user-files.ts';

/** The attributes system.* are the ACLs again, with numbers in place of names. */
const TAR = "tar --file=- --acls --xattrs --xattrs-include='*' --xattrs-exclude='system.*'";
const CREATE = `${TAR} --create --format=posix --sparse --no-recursion --null`;
const EXTRACT = `${TAR} --extract --same-permissions --warning=no-timestamp`;

/** Changes the names of files and hard links, but not the targets of symbolic links. */
const WITHOUT_NUMBER = "--transform='flags=rh;s,^[.]/[0-9]*,.,'";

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
 * Writes an archive to standard output. It has the file `label` from `workspace`, a directory that only root can reach,
 * followed by the paths in `places`.
 *
 * A1: a user may replace a directory with a link at any moment, so each one is opened without following links, and tar
 * reads through its descriptor. It finds /opt/shop/app as ./7/opt/shop/app in the workspace, where 7/opt/shop is a link
 * to that descriptor, and leaves the number out of the archive.
 */
export function sendArchive(workspace: string, label: string, places: readonly string[]): void {
  using descriptors = new DisposableStack();
  const prefixes = new Map<string, string>();
  const pin = (directory: string) => {
    const open = descriptors.use(openBelow('', `${directory}/.`));
    if (open === undefined)
      throw refused(
        `${shownPath(directory)} was removed or has become a link on the master`,
        'run the command again',
      );
    const prefix = `/${prefixes.size}`;
    const link = rawOf(workspace) + prefix + directory.replace(/\/$/, '');
    mkdirSync(bytesOf(dirname(link)), { recursive: true });
    symlinkSync(open.path, bytesOf(link));
    return prefix;
  };
  const names = places.map((place) => prefixes.getOrInsertComputed(dirname(place), pin) + place);
  runTar(`${CREATE} ${WITHOUT_NUMBER} -C "$1" "$2" --files-from=-`, [workspace, label], names);
}

/** Unpacks standard input into a directory that only root can reach. */
export function receiveArchive(directory: string): void {
  runTar(`${EXTRACT} -C "$1"`, [directory]);
}

/** Copies only these entries of a directory to another. Each name begins with a slash, or is empty for `from`. */
export function copyEntries(from: string, names: readonly string[], to: string): void {
  runTar(`${CREATE} -C "$1" --files-from=- | ${EXTRACT} -C "$2"`, [from, to], names);
}

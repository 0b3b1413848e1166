// R5: keeps a SQLite log usable when it is set aside. It needs the exact version of its database, which a pass does not
// displace if the master has the same one.
import type { Stats } from 'node:fs';
import { chown, constants, copyFile, open, rename, utimes } from 'node:fs/promises';
import { basename } from 'node:path';
import { bytesOf } from '@koi/lib/base/raw-path';
import { roomAt } from '@koi/lib/services/spare-room';
import { databaseOfLog, parentOf, type RawPath } from './core/paths.ts';
import { filesBelow, openDirectory, shown, statusOf } from './open-directory.ts';

const SQLITE_HEADER = 'SQLite format 3\0';

interface Served {
  readonly directory: RawPath;
  /** The files that the pass has replaced with equal ones. */
  readonly unchanged: ReadonlySet<RawPath>;
  log(text: string): void;
}

/** Copies the served database next to each log in `tree` that lacks its own, unless another version has replaced it. */
export async function addDatabases(tree: string, served: Served): Promise<void> {
  const logs: RawPath[] = [];
  for await (const file of filesBelow(tree)) if (databaseOfLog(file) !== file) logs.push(file);
  for (const file of logs) {
    const [status, target] = [statusOf(file), databaseOfLog(file)];
    if (!status?.size || statusOf(target) !== undefined) continue;
    await copyDatabase(`${served.directory}${target.slice(tree.length)}`, target, status, served);
  }
}

async function copyDatabase(place: RawPath, target: RawPath, ofLog: Stats, served: Served) {
  using parent = openDirectory(parentOf(place));
  const source = parent && `${parent.path}/${basename(place)}`;
  if (source === undefined || !statusOf(source)?.isFile()) return;
  // R7: the application's user may replace the file with a link or a pipe at any time.
  await using file = await open(bytesOf(source), constants.O_NOFOLLOW | constants.O_NONBLOCK);
  const { birthtimeMs, size, uid, gid, atime, mtime } = await file.stat();
  const isReplaced = birthtimeMs > Math.max(ofLog.mtimeMs, ofLog.birthtimeMs);
  if (isReplaced && !served.unchanged.has(place)) return;
  const { buffer } = await file.read(Buffer.alloc(SQLITE_HEADER.length));
  if (buffer.toString('latin1') !== SQLITE_HEADER) return;
  if (roomAt(`/proc/self/fd/${file.fd}`) < size)
    return served.log(
      `the disk has no room for a copy of ${shown(place)}, so only its log is set aside`,
    );
  const draft = bytesOf(`${parentOf(target)}/.koi-unfinished`);
  await copyFile(`/proc/self/fd/${file.fd}`, draft, constants.COPYFILE_FICLONE);
  await chown(draft, uid, gid);
  await utimes(draft, atime, mtime);
  await rename(draft, bytesOf(target));
}

// Finds out whether root could run the program that moves a virtual address at a hoster.
import { lstatSync } from 'node:fs';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { GuardedPath } from '@koi/lib/config/guarded-path';

const OTHERS_WRITE = 0o022;
const OWNER_RUNS = 0o100;

/**
 * Returns why the virtual-ip agent would not run this provider program on this host. Undefined if it would, or if
 * `program` is empty.
 */
export function providerObstacle(program: string): string | undefined {
  if (program === '') return undefined;
  try {
    using place = new GuardedPath(program);
    const stats = lstatSync(place.pinned);
    const isOwn = stats.uid === process.geteuid?.() && (stats.mode & OTHERS_WRITE) === 0;
    if (!isOwn || place.shared !== undefined)
      return `a user other than root can change ${program}: install it in /etc/koi with mode 755`;
    const isProgram = stats.isFile() && (stats.mode & OWNER_RUNS) !== 0;
    return isProgram
      ? undefined
      : `${program} is not an executable file: correct the path, or run chmod 755 on it`;
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return `${program} is missing: install it on each host first`;
    return `${program} cannot be used: ${messageOf(error)}`;
  }
}

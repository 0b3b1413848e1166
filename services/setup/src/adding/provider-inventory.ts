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
      return `another user than root can change ${program}: install it with mode 755 in /etc/koi`;
    const isProgram = stats.isFile() && (stats.mode & OWNER_RUNS) !== 0;
    return isProgram ? undefined : `${program} is no program: correct the path, or chmod 755 it`;
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return `${program} is missing: install it on each host first`;
    return `${program} cannot be used: ${messageOf(error)}`;
  }
}

// R8: finds the users and groups of the master's files that a host lacks. rsync gives such files the master's numbers.
import type { Duration } from '@koi/lib/base/time';
import { namesIn, writtenAt } from '../io/owned-files.ts';
import { runProgram } from '../io/programs.ts';

/** The daily comparison notes each owner again. */
const OWNER_COUNTS_FOR: Duration = 25 * 3_600_000;

const known = new Set<string>();

/** Returns the owners that agents/files/owner-names has noted in a directory, such as "passwd:www-data". */
export function ownersNotedIn(directory: string): string[] {
  const isRecent = (name: string) =>
    Date.now() < writtenAt(`${directory}/${name}`) + OWNER_COUNTS_FOR;
  return namesIn(directory).filter(isRecent).toSorted();
}

export async function unknownAmong(owners: readonly string[]): Promise<readonly string[]> {
  for (const owner of owners.filter((one) => !known.has(one))) {
    const [table = '', name = ''] = owner.split(':');
    if ((await runProgram('getent', ['--', table === 'group' ? table : 'passwd', name])).succeeded)
      known.add(owner);
  }
  return owners.filter((owner) => !known.has(owner));
}

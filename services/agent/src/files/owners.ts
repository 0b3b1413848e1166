// R8: finds the users and groups of the master's files that a host lacks. rsync gives such files the master's numbers.
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import { namesIn, writtenAt } from '../io/owned-files.ts';
import { runProgram } from '../io/programs.ts';
import { now } from '../io/waiting.ts';

/** The daily comparison notes each owner again. */
const OWNER_COUNTS_FOR: Duration = 25 * 3_600_000;

/** An account can be deleted at any time, so it is looked up again after this time. */
const ACCOUNT_COUNTS_FOR: Duration = 15_000;

const foundAt = new Map<string, Instant>();

/** Returns the owners that agents/files/owner-names has noted in a directory, such as "passwd:www-data". */
export function ownersNotedIn(directory: string): string[] {
  const isRecent = (name: string) =>
    Date.now() < writtenAt(`${directory}/${name}`) + OWNER_COUNTS_FOR;
  return namesIn(directory).filter(isRecent).toSorted();
}

/** Looks up all owners of one table at once, and splits the list only if one of them is missing. */
async function missingIn(table: string, owners: readonly string[]): Promise<readonly string[]> {
  if (owners.length === 0) return [];
  const names = owners.map((owner) => owner.slice(table.length + 1));
  if ((await runProgram('getent', ['--', table, ...names])).succeeded) return [];
  if (owners.length === 1) return owners;
  const half = Math.ceil(owners.length / 2);
  return [
    ...(await missingIn(table, owners.slice(0, half))),
    ...(await missingIn(table, owners.slice(half))),
  ];
}

/** Returns the owners that have no account on this host. */
export async function unknownAmong(
  owners: readonly string[],
  at = now(),
): Promise<readonly string[]> {
  const isKnown = (owner: string) => at < (foundAt.get(owner) ?? LONG_AGO) + ACCOUNT_COUNTS_FOR;
  for (const table of ['passwd', 'group']) {
    const due = owners.filter((owner) => owner.startsWith(`${table}:`) && !isKnown(owner));
    const missing = await missingIn(table, due);
    for (const owner of due) if (!missing.includes(owner)) foundAt.set(owner, at);
  }
  return owners.filter((owner) => !isKnown(owner));
}

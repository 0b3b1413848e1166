// What the inventories of all databases say about a server's data.
import { existsSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import type { FoundServer } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { freeBytesIn, nearestExisting } from './data-directory.ts';
import { runProgram } from './programs.ts';

/** `uncopied`: patterns for the files that a copy leaves out, such as logs. */
export async function sizesOf(directory: string, uncopied: readonly string[] = []) {
  const options = uncopied.map((pattern) => `--exclude=${pattern}`);
  // du fails if a file is removed meanwhile, and still prints the sum.
  const { out, errors } = await runProgram('du', ['-skx', ...options, '--', `${directory}/`]);
  const kibibytes = existsSync(directory) ? Number.parseInt(out, 10) : 0;
  if (Number.isNaN(kibibytes))
    throw refused(
      `koi cannot measure ${directory}: ${errors || 'du has printed nothing'}`,
      `\`du -skx ${directory}/\` must work on this host`,
    );
  return { bytes: kibibytes * 1_024, freeBytes: freeBytesIn(nearestExisting(directory)) };
}

/** Accounts alone count as data, too. */
export function dataWith(
  contents: readonly string[],
  accounts: readonly string[] | undefined,
): Pick<FoundServer, 'data' | 'contents' | 'accounts' | 'hasOnlyAccounts'> {
  if (contents.length > 0) return { data: 'own', contents, accounts };
  if (accounts?.length) return { data: 'own', contents: accounts, accounts, hasOnlyAccounts: true };
  return { data: 'empty', contents, accounts };
}

/** Unreadable accounts are no obstacle: koi-setup shows the error, and asks before a copy replaces them. */
export async function tryAccounts<Accounts>(
  read: () => Accounts | Promise<Accounts>,
): Promise<{ readonly all?: Accounts; readonly accountsError?: string }> {
  try {
    return { all: await read() };
  } catch (error) {
    return { accountsError: messageOf(error) };
  }
}

// Describes an existing server's data for koi-setup. The inventories of all databases share these functions.
import { existsSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import type { FoundServer } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { freeBytesIn, nearestExisting } from './data-directory.ts';
import { runProgram } from './programs.ts';

/**
 * Returns the disk usage of a directory and the free space of its file system, in bytes. `uncopied`: patterns for the
 * files that are not counted because a copy leaves them out, such as logs.
 */
export async function sizesOf(directory: string, uncopied: readonly string[] = []) {
  const options = uncopied.map((pattern) => `--exclude=${pattern}`);
  // du fails if a file is removed meanwhile, and still prints the sum.
  const { out, errors } = await runProgram('du', ['-skx', ...options, '--', `${directory}/`]);
  const kibibytes = existsSync(directory) ? Number.parseInt(out, 10) : 0;
  if (Number.isNaN(kibibytes))
    throw refused(
      `koi cannot measure the size of ${directory}: ${errors || 'du printed nothing'}`,
      `make sure that \`du -skx ${directory}/\` works on this host`,
    );
  return { bytes: kibibytes * 1_024, freeBytes: freeBytesIn(nearestExisting(directory)) };
}

/**
 * Returns the inventory fields that classify a server's data: `own` if it has contents, such as users' databases, and
 * otherwise `empty`. Accounts alone count as data, too.
 */
export function classifyData(
  contents: readonly string[],
  accounts: readonly string[] | undefined,
): Pick<FoundServer, 'data' | 'contents' | 'accounts' | 'hasOnlyAccounts'> {
  if (contents.length > 0) return { data: 'own', contents, accounts };
  if (accounts?.length) return { data: 'own', contents: accounts, accounts, hasOnlyAccounts: true };
  return { data: 'empty', contents, accounts };
}

/**
 * Calls `read`, and returns the accounts as `all` or the error's message as `accountsError`. Unreadable accounts are no
 * obstacle: koi-setup shows the error, and asks before a copy replaces them.
 */
export async function tryAccounts<Accounts>(
  read: () => Accounts | Promise<Accounts>,
): Promise<{ readonly all?: Accounts; readonly accountsError?: string }> {
  try {
    return { all: await read() };
  } catch (error) {
    return { accountsError: messageOf(error) };
  }
}

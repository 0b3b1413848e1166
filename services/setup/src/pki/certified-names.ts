// Finds the names that a shell offers for `pki bundle` and `pki renew`.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Names } from '@koi/lib/terminal/candidates';
import { PKI_DIRECTORY } from './pki-session.ts';

/** Names without characters that are special in a shell. Those with a dot in front are replaced ones. */
const PLAIN = /^[A-Za-z0-9][\w.-]*$/;

/**
 * Returns the hosts and users that have a certificate, for the shell's completion of a `node` argument. Empty for other
 * arguments, or if the directory cannot be read.
 */
export const namesFor: Names = async (_session, placeholder, { directory = PKI_DIRECTORY }) => {
  if (placeholder !== 'node') return [];
  // An error message would disturb the command line that the user is typing.
  const names = await readdir(join(directory, 'nodes')).catch(() => []);
  return names.filter((name) => PLAIN.test(name)).toSorted();
};

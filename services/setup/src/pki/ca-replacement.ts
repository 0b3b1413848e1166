// The changes that `koi-setup replace-ca` makes to a PKI directory. Each of them can be repeated.
import { existsSync, globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isPerson } from '@koi/lib/base/identity';
import { replaceFile } from '@koi/lib/base/replace-file';
import type { WallTime } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import {
  type Authority,
  addAuthority,
  authorityOf,
  type Pki,
  PUBLIC_MODE,
  readAuthorities,
  readKeyFile,
  writeAuthorities,
} from './pki-directory.ts';

/** The file with the CAs that are being replaced. It exists until the electors have been seen to refuse them. */
export const REPLACED = 'replaced.pem';

/** Returns the CAs that are being replaced. Throws unless a replacement is under way, and has made its new CA. */
export function replacedAuthorities(pki: Pki): readonly Authority[] {
  const replaced = replacedIfBegun(pki);
  if (replaced !== undefined) return replaced;
  throw refused(
    'no replacement of the CA is under way on this host',
    'make sure that nobody else is running `koi-setup replace-ca`',
  );
}

/** Returns the administrators and readers who lose their access by the present replacement, or else by a new one. */
export function peopleAffected(pki: Pki): string[] {
  const signers = replacedIfBegun(pki) ?? pki.authorities;
  return pki.nodes
    .filter((node) => isPerson(node.identities) && authorityOf(node, signers) !== undefined)
    .map(({ name }) => name);
}

/**
 * Notes all present CAs as replaced, and adds a new one, unless that has been done already. A second CA from
 * `pki renew --ca` is replaced as well, because nobody knows what it has signed, or who has copied it.
 */
export async function beginReplacement(pki: Pki, now: WallTime): Promise<void> {
  const { directory, cluster, authorities } = pki;
  const present = authorities.map(({ pem }) => pem);
  if (replacedIfBegun(pki) !== undefined) return;
  // The final test needs this key.
  readKeyFile(authorities[0].keyFile);
  await replaceFile(join(directory, REPLACED), present.join(''), { mode: PUBLIC_MODE });
  await addAuthority(directory, cluster, present, now);
}

/** Removes the replaced CAs from ca.pem. Their keys stay for the final test. */
export async function retireReplaced(pki: Pki): Promise<void> {
  replacedAuthorities(pki);
  await writeAuthorities(pki.directory, [pki.authorities[0].pem]);
}

/** Deletes the note of the replacement, and the keys of all CAs that are no longer trusted. */
export function endReplacement({ directory, authorities }: Pki): void {
  rmSync(join(directory, REPLACED), { force: true });
  for (const name of globSync('ca-*.key', { cwd: directory })) {
    const file = join(directory, name);
    if (authorities.every(({ keyFile }) => keyFile !== file)) rmSync(file);
  }
}

/** Returns the CAs that are being replaced, or undefined unless a replacement has made its new CA. */
function replacedIfBegun({
  directory,
  authorities: [newest],
}: Pki): readonly Authority[] | undefined {
  const file = join(directory, REPLACED);
  const replaced = existsSync(file) ? readAuthorities(file) : [];
  const hasNewOne =
    replaced.length > 0 && replaced.every(({ keyFile }) => keyFile !== newest.keyFile);
  return hasNewOne ? replaced : undefined;
}

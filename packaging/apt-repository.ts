// Makes a directory of packages into a signed apt repository. It is flat, so any web server can serve it, and it
// keeps earlier versions, so that a new host can get the version of its cluster.
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The name by which administrators pin the packages, or allow them for unattended-upgrades. */
export const ORIGIN = 'koi';

/** The name of the file with the public key, in the format that apt's `signed-by` takes. */
export const KEY_FILE = 'koi.asc';

const INDEXES = ['Packages', 'InRelease', 'SHA256SUMS', 'SHA256SUMS.asc'];

/** The gpg key that signs the repository. */
export interface Signer {
  /** A fingerprint, or anything else by which gpg finds a key. */
  readonly key: string;
  /** gpg's directory, if it is not the user's own. */
  readonly home?: string;
}

/** Returns gpg's reason why it cannot sign with this key, or undefined if it can. It tries by signing an empty text. */
export function whyCannotSign(signer: Signer): string | undefined {
  const { status, stderr, error } = spawnSync('gpg', signingArguments(signer, '--clearsign'), {
    input: '',
    encoding: 'utf8',
  });
  return status === 0 ? undefined : (error?.message ?? stderr.trim());
}

/** Signs all packages in the directory: apt's index for the .deb files, and a list of checksums for all. */
export function signRepository(directory: string, signer: Signer): void {
  const output = (command: string, words: readonly string[], input = '') =>
    execFileSync(command, words, { cwd: directory, input, encoding: 'utf8', stdio: 'pipe' });
  const write = (name: string, text: string) => writeFileSync(join(directory, name), text);
  // apt-ftparchive would list the old indexes in the new one.
  for (const name of INDEXES) rmSync(join(directory, name), { force: true });
  write('Packages', output('apt-ftparchive', ['packages', '.']).replaceAll(': ./', ': '));
  const fields = ['Origin', 'Label'].map(
    (field) => `-oAPT::FTPArchive::Release::${field}=${ORIGIN}`,
  );
  const release = output('apt-ftparchive', [...fields, 'release', '.']);
  write('InRelease', output('gpg', signingArguments(signer, '--clearsign'), release));
  const packages = readdirSync(directory).filter((name) => /\.(deb|rpm|tar\.gz)$/.test(name));
  const sums = output('sha256sum', ['--', ...packages.toSorted()]);
  write('SHA256SUMS', sums);
  write('SHA256SUMS.asc', output('gpg', signingArguments(signer, '--detach-sign'), sums));
  write(KEY_FILE, output('gpg', [...gpgArguments(signer), '--export', '--', signer.key]));
}

/** Returns the arguments that every call of gpg needs. */
function gpgArguments({ home }: Signer): readonly string[] {
  return [...(home === undefined ? [] : ['--homedir', home]), '--batch', '--armor'];
}

/**
 * Returns gpg's arguments for a signing command. They demand SHA-512, since an old key may prefer SHA-1, which apt
 * refuses.
 */
function signingArguments(signer: Signer, command: string): readonly string[] {
  return [...gpgArguments(signer), '--local-user', signer.key, '--digest-algo', 'SHA512', command];
}

// Copies a service from this repository with safe permissions. git leaves files group-writable, depending on
// the umask, and koi-runner refuses scripts that others could change.
import { chmodSync, cpSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The shell functions for scripts, which the examples expect three directories above their own. */
const WORDS = 'packaging/koi-service.sh';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** Copies a service's directory to a new place, two directories below one that belongs to the test. */
export function copyService(from: string, to: string): void {
  cpSync(from, to, { recursive: true });
  const names = readdirSync(to, { recursive: true, encoding: 'utf8' });
  for (const path of [to, ...names.map((name) => join(to, name))]) {
    chmodSync(path, statSync(path).mode & 0o755);
  }
  const words = join(to, '../../..', WORDS);
  mkdirSync(dirname(words), { recursive: true });
  cpSync(join(root, WORDS), words);
}

// Checks whether scripts can be run when the services directory is read, so that nobody finds out only when a master
// has to be demoted.
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { access, open, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { firstLineOf, HEAD_BYTES, soughtByEnv } from './first-line.ts';
import { whyNotExecutable } from './path-safety.ts';

/** The PATH of scripts. */
export const SCRIPT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** The first bytes of each script that was checked. They are read again only if the file has changed. */
const heads = new Map<string, { readonly version: string; readonly head: Buffer }>();

/**
 * Returns why a script or its interpreter cannot be run, as a sentence with the file, the cause and the remedy. Returns
 * '' if the script can be run, or does not exist. `interpreters` caches results for as long as the caller trusts them:
 * most scripts have the same interpreter.
 */
export async function scriptFlaw(
  file: string,
  directory: string,
  interpreters = new Map<string, Promise<string>>(),
): Promise<string> {
  const version = await executableVersion(file);
  // whyNotExecutable blocks the loop, so it is called only for a file that failed the first check.
  const why = version === '' ? whyNotExecutable(file) : '';
  if (why !== '') return why === 'does not exist' ? '' : `${file} ${why}`;
  const known = heads.get(file);
  const head = known?.version === version ? known.head : await readHead(file);
  if (head !== undefined) heads.set(file, { version, head });
  // This user may not read it, but may run it if it is a binary.
  const first = head === undefined ? undefined : firstLineOf(file, head);
  if (first?.kind === 'none') return first.flaw;
  if (first?.kind !== 'script') return '';
  const program = resolve(directory, first.program);
  if (!interpreters.has(program)) interpreters.set(program, executableVersion(program));
  const cause = (await interpreters.get(program)) === '' ? whyNotExecutable(program) : '';
  if (cause !== '') return `${program}, the interpreter of ${file}, ${cause}`;
  const sought = soughtByEnv(first.program, first.argument);
  if (sought === undefined || (await isInPath(sought, directory))) return '';
  return `${program}, the interpreter of ${file}, cannot find "${sought}" in ${SCRIPT_PATH}`;
}

/**
 * Whether a script exists, and it and its interpreter are executable. A quick, blocking form of `scriptFlaw`, for a
 * script that is about to run.
 */
export function canStart(file: string): boolean {
  if (whyNotExecutable(file) !== '') return false;
  const head = Buffer.alloc(HEAD_BYTES);
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
    const first = firstLineOf(file, head.subarray(0, readSync(descriptor, head)));
    if (first.kind !== 'script') return first.kind === 'binary';
    return whyNotExecutable(first.program) === '';
  } catch {
    return false;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** A text that changes with the file. Empty if it is not an executable file. */
async function executableVersion(path: string): Promise<string> {
  try {
    const [found] = await Promise.all([stat(path), access(path, constants.X_OK)]);
    return found.isFile() ? `${found.ino} ${found.ctimeMs} ${found.size}` : '';
  } catch {
    return '';
  }
}

async function readHead(path: string): Promise<Buffer | undefined> {
  try {
    await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
    return buffer.subarray(0, bytesRead);
  } catch {
    return undefined;
  }
}

async function isInPath(name: string, directory: string): Promise<boolean> {
  const folders = name.includes('/') ? [directory] : SCRIPT_PATH.split(':');
  for (const folder of folders) if (await executableVersion(resolve(folder, name))) return true;
  return false;
}

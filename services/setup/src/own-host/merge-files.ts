// Moves staged files over live ones. koi-runner may read those at any moment, so each file arrives by a rename, and a
// directory that stays is never missing.
import {
  cpSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { dirname, join } from 'node:path';

/** Whether a live file with this name is removed if the staged directory lacks it. */
type IsManaged = (name: string) => boolean;

/** Makes a backup: replaces `to` by a recursive copy of `from`, without sockets and FIFOs. */
export function keepCopy(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  mkdirSync(dirname(to), { recursive: true, mode: 0o700 });
  const isPlain = (path: string) => !lstatSync(path).isSocket() && !lstatSync(path).isFIFO();
  cpSync(from, to, { recursive: true, verbatimSymlinks: true, filter: isPlain });
}

/**
 * Whether `merge` would change anything: a staged file in `from` is missing in the live `to` or differs in content,
 * mode or owner, or `to` has a managed file that `from` lacks.
 */
export function differs(from: string, to: string, isManaged: IsManaged): boolean {
  const [wanted, found] = [lstatSync(from), lstatSync(to, { throwIfNoEntry: false })];
  if (found === undefined) return true;
  if (wanted.isDirectory() && found.isDirectory()) {
    return (
      obsoleteIn(from, to, isManaged).length > 0 ||
      readdirSync(from).some((name) => differs(join(from, name), join(to, name), isManaged))
    );
  }
  if (wanted.mode !== found.mode || wanted.uid !== found.uid || wanted.gid !== found.gid)
    return true;
  if (wanted.isSymbolicLink()) return readlinkSync(from) !== readlinkSync(to);
  return wanted.isFile() && !readFileSync(from).equals(readFileSync(to));
}

/**
 * Moves the staged files that differ from `from` into the live `to`, recursively and each by a rename. Removes the live
 * files that `from` lacks if `isManaged` accepts their names.
 */
export function merge(from: string, to: string, isManaged: IsManaged): void {
  if (!differs(from, to, isManaged)) return;
  if (isDirectory(from) && isDirectory(to)) {
    const obsolete = obsoleteIn(from, to, isManaged);
    for (const name of readdirSync(from)) merge(join(from, name), join(to, name), isManaged);
    for (const name of obsolete) rmSync(join(to, name), { recursive: true });
    return;
  }
  if (isDirectory(from) || isDirectory(to)) rmSync(to, { recursive: true, force: true });
  renameSync(from, to);
}

function isDirectory(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

function obsoleteIn(from: string, to: string, isManaged: IsManaged): readonly string[] {
  const wanted = readdirSync(from);
  return readdirSync(to).filter((name) => isManaged(name) && !wanted.includes(name));
}

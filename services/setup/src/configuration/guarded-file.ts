// Lets root read and replace a file in a directory that a database's user may write to (A1).
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import { replaceFile } from '@koi/lib/base/replace-file';
import { GuardedPath } from '@koi/lib/config/guarded-path';
import { refused } from '@koi/lib/terminal/command-failure';

type Guarded = ReturnType<GuardedPath['read']>;

/**
 * Returns a file's bytes and metadata, or undefined if it does not exist. Throws if another user's link leads to it.
 */
export function readGuarded(file: string): Guarded | undefined {
  try {
    using place = new GuardedPath(file);
    return place.read();
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw refused(`cannot read ${file}: ${messageOf(error)}`);
  }
}

/**
 * Returns a file's text, or undefined if it does not exist. Throws if another user's link leads to it. It decodes
 * Latin-1, one character for each byte, so that a rewrite changes no other line.
 */
export function guardedText(file: string): string | undefined {
  return readGuarded(file)?.bytes.toString('latin1');
}

/**
 * Atomically writes Latin-1 text to a file with this owner and mode (never executable), and creates missing
 * directories. Throws if another user's link leads to it.
 */
export async function writeGuarded(
  file: string,
  text: string,
  { mode, uid, gid }: Pick<Guarded['stats'], 'mode' | 'uid' | 'gid'>,
): Promise<void> {
  try {
    using place = new GuardedPath(file, { makesDirectories: true });
    await replaceFile(place.pinned, Buffer.from(text, 'latin1'), {
      mode: mode & 0o666,
      owner: { uid, gid },
    });
  } catch (error) {
    throw refused(`cannot write ${file}: ${messageOf(error)}`);
  }
}

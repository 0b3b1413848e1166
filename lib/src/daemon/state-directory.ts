// Opens the state directory of a daemon, which only that daemon may use. If others could have changed its content, it
// is refused.
import { chmodSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quotePath } from '../base/quote-path.ts';
import { objectionsToPath, octal } from '../config/path-safety.ts';

/** The modes of a daemon's files. */
export const STATE_DIRECTORY_MODE = 0o700;
export const STATE_FILE_MODE = 0o600;

/** How much free space a daemon needs in its directory when it starts. */
const ROOM_MIN = 131_072;

/**
 * Writes and removes a test file in the directory, and throws if that fails. On a full file system a daemon could start
 * to work, but not continue.
 */
export function requireFreeSpace(directory: string): void {
  const path = join(directory, 'room');
  try {
    writeFileSync(path, Buffer.alloc(ROOM_MIN), { mode: STATE_FILE_MODE });
  } finally {
    rmSync(path, { force: true });
  }
}

/**
 * Creates the directory if it is missing, and makes sure that only this user can enter it. So the modes of the files in
 * it do not matter. Rejects if an administrator must repair something, with the command for that.
 */
export async function openStateDirectory(directory: string): Promise<void> {
  const above = await objectionsToPath(directory, { itself: false });
  if (above.length > 0) throw new Error(above.join('; '));
  mkdirSync(directory, { recursive: true, mode: STATE_DIRECTORY_MODE });
  const { mode, uid } = statSync(directory);
  const own = process.geteuid?.() ?? 0;
  if (uid !== own) {
    throw new Error(
      `${directory} belongs to user ${uid}, not to the user of this process (${own}): ` +
        `run chown -R ${own} ${quotePath(directory)}, or run the daemon as that user`,
    );
  }
  // In an empty directory there is nothing that others could have changed.
  if ((mode & 0o022) !== 0 && readdirSync(directory).length > 0) {
    throw new Error(
      `${directory} is writable by other users (mode ${octal(mode)}), who may have changed its contents: ` +
        `check them, then run chmod 0700 ${quotePath(directory)}`,
    );
  }
  chmodSync(directory, STATE_DIRECTORY_MODE);
}

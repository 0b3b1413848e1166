// Creates the socket files of daemons. A file is created under a temporary name and then renamed: so nobody can open
// it before its mode is set, and the file of a dead daemon is replaced.
import { once } from 'node:events';
import { chmod, lstat, mkdir, rename, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import { hasCode } from '../base/caught-error.ts';

/** The longest path for a socket that the kernel accepts, in bytes without the final zero. */
export const SOCKET_PATH_BYTES_MAX = 107;

const SOCKET_MODE = 0o600;
const DIRECTORY_MODE = 0o700;

/**
 * Prepares a Unix socket at `path`: listen on the returned `temporaryPath`, then `publish` renames it to `path`, and
 * `release` removes it. Rejects if a living process serves the path, or if another kind of file is there.
 */
export async function claimSocket(path: string, mode = SOCKET_MODE) {
  const temporaryPath = `${path}.${process.pid}`;
  if (Buffer.byteLength(temporaryPath) > SOCKET_PATH_BYTES_MAX) {
    const max = SOCKET_PATH_BYTES_MAX - Buffer.byteLength(`.${process.pid}`);
    throw new Error(`the socket path ${path} is longer than ${max} bytes: choose a shorter one`);
  }
  const found = await lstat(path).catch(() => undefined);
  if (found !== undefined && !found.isSocket()) {
    throw new Error(`${path} is not a socket: move it out of the way, or configure another socket`);
  }
  if (found !== undefined && (await acceptsConnections(path))) {
    throw new Error(`another process is listening on ${path}: stop that process first`);
  }
  await mkdir(dirname(path), { recursive: true, mode: DIRECTORY_MODE });
  await rm(temporaryPath, { force: true });
  return {
    /** The path to listen on. */
    temporaryPath,
    /** Sets the mode of the new socket and gives it its real name. */
    async publish() {
      await chmod(temporaryPath, mode);
      await rename(temporaryPath, path);
    },
    release: () => rm(path, { force: true }),
  };
}

/** Whether a process accepts connections on a socket file. */
export async function acceptsConnections(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return true;
  } catch (error) {
    // If the queue of connections is full, a process listens and is busy.
    return hasCode(error, 'EAGAIN');
  } finally {
    socket.destroy();
  }
}

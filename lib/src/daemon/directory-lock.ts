// Makes sure that only one daemon uses a state directory: two that write the same record would each know only half of
// it. A living process is recognized by a socket that answers, which no crash leaves behind. Each process first shows
// its own socket and then looks for others, so of two that start together at least one sees the other. Connecting to
// the socket means asking for the directory. A process that gives it up closes the connection when it has done so;
// any other process closes it at once.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chmod, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import type { Duration } from '../base/time.ts';
import { acceptsConnections, SOCKET_PATH_BYTES_MAX } from '../server/unix-socket.ts';
import { STATE_DIRECTORY_MODE, STATE_FILE_MODE } from './state-directory.ts';

const LOCK = /^lock\.[0-9a-f]+$/;

/** How long a process may take to give up a directory. */
const HANDOVER_MAX: Duration = 10_000;

/** Another living process uses the directory and does not give it up. */
export class DirectoryInUse extends Error {}

/**
 * Creates the directory if it is missing, and locks it until `release` or the end of the process. A present holder is
 * asked to hand it over; if it does not, this rejects with `DirectoryInUse`. `asked` is called when another process
 * wants the lock, like the callback of `giveUp`, but from the start.
 */
export async function lockDirectory(directory: string, asked?: () => void) {
  const id = randomBytes(6).toString('hex');
  const name = `lock.${id}`;
  const path = join(directory, name);
  // The socket has another name until it listens: before that, it would look dead.
  const hidden = join(directory, `new.${id}`);
  if (Buffer.byteLength(hidden) > SOCKET_PATH_BYTES_MAX) {
    const max = SOCKET_PATH_BYTES_MAX - Buffer.byteLength(`/${name}`);
    throw new Error(`the path ${directory} is longer than ${max} bytes: choose a shorter one`);
  }
  let ask = asked;
  const waiting = new Set<Socket>();
  const onConnection = (socket: Socket) => {
    socket.on('error', () => {});
    if (ask === undefined) {
      socket.destroy();
      return;
    }
    waiting.add(socket);
    socket.unref();
    ask();
  };
  const servers: Server[] = [];
  const show = async () => {
    await mkdir(directory, { recursive: true, mode: STATE_DIRECTORY_MODE });
    // Also for later errors: a process that has run out of file descriptors cannot accept, but must continue.
    const server = createServer(onConnection).on('error', () => {});
    await once(server.listen(hidden), 'listening');
    // The lock does not keep the process alive.
    servers.push(server.unref());
    await chmod(hidden, STATE_FILE_MODE);
    await rename(hidden, path);
  };
  await show();
  /** The last renewal, which never rejects. Undefined after the release. */
  let renewal: Promise<unknown> | undefined = Promise.resolve();
  const release = async () => {
    const last = renewal;
    renewal = undefined;
    await last;
    await rm(path, { force: true });
    const closed = servers.map((server) => new Promise((resolve) => server.close(resolve)));
    for (const socket of waiting) socket.destroy();
    await Promise.all(closed);
  };
  for (const other of await readdir(directory)) {
    if (other === name || !LOCK.test(other)) continue;
    const theirs = join(directory, other);
    await untilClosed(theirs);
    if (await acceptsConnections(theirs)) {
      await release();
      throw new DirectoryInUse(
        `another process is using ${directory}: stop it, or configure a different stateDirectory`,
      );
    }
    // Names are random and never used twice, so a dead one stays dead.
    await rm(theirs, { force: true });
  }
  return {
    /**
     * Gives the directory up to the next process that asks for it. That request calls `next`, which must release the
     * lock.
     */
    giveUp(next: () => void): void {
      ask = next;
    },
    /** Creates the lock's socket again if somebody has removed it. */
    async renew(): Promise<void> {
      const next = renewal?.then(() => (existsSync(path) ? undefined : show()));
      renewal = next?.catch(() => {});
      await next;
    },
    release,
  };
}

/** Asks a process for its directory. Returns when it has given it up, or has refused. */
async function untilClosed(path: string): Promise<void> {
  const socket = connect(path);
  const timer = setTimeout(() => socket.destroy(), HANDOVER_MAX);
  // A socket only notices its end while it is read.
  socket.resume();
  await once(socket, 'close').catch(() => {});
  clearTimeout(timer);
}

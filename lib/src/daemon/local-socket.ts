// Opens listeners that a daemon can work without: its own socket for koi-admin, and HTTP. If one cannot be opened
// yet, the daemon continues and opens it later.

import { existsSync } from 'node:fs';
import { isTemporary, messageOf } from '../base/caught-error.ts';
import type { Clock, Duration } from '../base/time.ts';
import type { Log } from '../log/log.ts';
import { type Listener, listen, type Server } from '../server/server.ts';
import { StartWait, WaitEnded } from './start-wait.ts';

/** How often a daemon checks that the files of its sockets still exist. */
export const SOCKET_CHECK_INTERVAL: Duration = 5_000;

interface Surroundings {
  readonly clock: Clock;
  readonly log: Pick<Log, 'info' | 'warn' | 'error'>;
}

/**
 * Serves gRPC for koi-admin on a Unix socket. After a temporary error it retries in the background; any other error
 * rejects. Returns a handle that stops the listener.
 */
export function openLocalSocket(server: Server, path: string, surroundings: Surroundings) {
  const open = () => keepSocketFile(path, () => listen(server, `unix:${path}`), surroundings);
  return openWhenPossible(`socket ${path} for koi-admin`, open, surroundings);
}

/**
 * Listens on a Unix socket with `open`, and does so again whenever somebody has removed its file. Returns a handle that
 * stops the listener.
 */
export async function keepSocketFile(
  path: string,
  open: () => Promise<Pick<Listener, 'stop'>>,
  { log }: Pick<Surroundings, 'log'>,
): Promise<Pick<Listener, 'stop'>> {
  let listener: Pick<Listener, 'stop'> | undefined = await open();
  let reopening: Promise<void> | undefined;
  const reopen = async () => {
    const old = listener;
    listener = undefined;
    try {
      await old?.stop(0);
      listener = await open();
      log.warn(`the socket ${path} was removed, and has been created again`);
    } catch (error) {
      if (old === undefined) return;
      log.error(
        `the socket ${path} was removed, and cannot be created again (${messageOf(error)}): restart this daemon`,
      );
    }
  };
  const timer = setInterval(() => {
    if (existsSync(path)) return;
    reopening ??= reopen().finally(() => {
      reopening = undefined;
    });
  }, SOCKET_CHECK_INTERVAL).unref();
  return {
    async stop(grace) {
      clearInterval(timer);
      await reopening;
      await listener?.stop(grace);
    },
  };
}

/**
 * Opens a listener with `open`. After a temporary error it logs a warning, resolves, and retries in the background; any
 * other error rejects. Returns a handle that stops the retries and the listener. `what` is for the log.
 */
export async function openWhenPossible(
  what: string,
  open: () => Promise<Pick<Listener, 'stop'>>,
  { clock, log }: Surroundings,
): Promise<Pick<Listener, 'stop'>> {
  try {
    return await open();
  } catch (error) {
    if (!isTemporary(error)) throw error;
    log.warn(`the ${what} is not available yet, but everything else works (${messageOf(error)})`);
    const wait = new StartWait({ clock, log, notifier: undefined });
    const opened = wait.until(open).catch((later: unknown) => {
      if (!(later instanceof WaitEnded)) log.error(`could not open the ${what}: ${String(later)}`);
      return undefined;
    });
    return {
      async stop(grace) {
        wait.end();
        await (await opened)?.stop(grace);
      },
    };
  }
}

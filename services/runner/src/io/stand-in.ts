// Keeps the lease of a master during a planned restart of koi-runner. The lease lasts only a second or two, and
// on a busy host the next koi-runner needs longer to start. So this one first starts a second koi-runner, the
// stand-in, which takes over, renews the lease, and ends when the next one asks for the state directory.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { asStartingDaemon } from '@koi/lib/daemon/scheduling';
import type { Log } from '@koi/lib/log/log';

/** The environment variable that marks a stand-in. */
const MARK = 'KOI_STAND_IN';

/** Variables that systemd sets only for its main process. */
const SYSTEMD = ['NOTIFY_SOCKET', 'KOI_NOTIFY_DESCRIPTOR', 'WATCHDOG_USEC', 'WATCHDOG_PID'];

/** How long a stand-in may take to start. */
const STAND_IN_MAX: Duration = 30_000;

/**
 * Returns how long a stand-in waits for the next koi-runner. A host with a long lease is slow, and so is that start.
 * The wait must end, since systemd cannot stop a stand-in.
 */
export function standInPatience(masterLease: Duration): Duration {
  return Math.max(STAND_IN_MAX, 8 * masterLease);
}

/**
 * Returns whether this process is a stand-in, the temporary koi-runner that keeps the lease during a restart. Removes
 * the environment variable that says so, so that children do not inherit it.
 */
export function takeStandInMark(): boolean {
  const marked = process.env[MARK] !== undefined;
  delete process.env[MARK];
  return marked;
}

/**
 * Starts a stand-in, which keeps the lease during a restart: the installed version of this program, with the same
 * arguments. Resolves only if the stand-in fails or its time is over; a working one asks for the state directory before
 * that.
 */
export async function startStandIn(log: Pick<Log, 'info' | 'warn'>): Promise<void> {
  const environment: NodeJS.ProcessEnv = { ...process.env, [MARK]: '1' };
  for (const name of SYSTEMD) delete environment[name];
  const { execPath, execArgv, argv } = process;
  const [program, ...words] = asStartingDaemon([execPath, ...execArgv, ...argv.slice(1)]);
  const child = spawn(program, words, {
    // In its own process group, so that a signal to this process's group does not reach it.
    detached: true,
    env: environment,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  child.unref();
  log.info(`process ${child.pid} will keep the lease until the next koi-runner has started`);
  const why = await Promise.race([
    once(child, 'exit').then(([code, signal]) => `it exited with ${signal ?? `code ${code}`}`),
    sleep(STAND_IN_MAX, `it did not start within ${STAND_IN_MAX} ms`, { ref: false }),
  ]).catch(messageOf);
  log.warn(`there is no stand-in to keep the lease for the next koi-runner: ${why}`);
}

// Ends the process of a daemon: at a signal or after an internal fault, but never because nobody reads its log.
import { hasCode, isTemporary } from '../base/caught-error.ts';
import type { Duration } from '../base/time.ts';

/** Exit codes of the daemons. */
export const EXIT_STOPPED = 0;
/** An internal fault. The daemon can restart at once, since leases run out. */
export const EXIT_FAULT = 70;
/** An administrator must repair the configuration or the files on disk. */
export const EXIT_CONFIGURATION = 78;

/** How long the process waits for its log to be written after a fault, in milliseconds. */
const LOG_FLUSH_WAIT = 100;

/**
 * How long a process lives at least if it ends for lack of a resource: systemd gives up after ten starts in a minute.
 */
export const LIFE_MIN: Duration = 7_000;

/**
 * Blocks the thread until the process is `LIFE_MIN` old, so that its exit does not use up systemd's limit on restarts.
 * Meanwhile the process looks dead to others.
 */
export function blockUntilMinimumAge(): void {
  const left = LIFE_MIN - process.uptime() * 1_000;
  if (left > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, left);
}

/**
 * Ends the process with `EXIT_FAULT` at the first uncaught error other than EPIPE, after reporting it. Returns a
 * function that does the same with a caught error.
 */
export function exitOnFault(report: (error: unknown) => void): (error: unknown) => void {
  let fault = false;
  const end = (error: unknown) => {
    if (hasCode(error, 'EPIPE') || fault) return;
    fault = true;
    // Even if the report fails, a daemon with a fault must not continue.
    setTimeout(() => {
      if (isTemporary(error)) blockUntilMinimumAge();
      process.exit(EXIT_FAULT);
    }, LOG_FLUSH_WAIT);
    report(error);
  };
  process.on('uncaughtException', end);
  process.on('unhandledRejection', end);
  return end;
}

/** Ignores EPIPE on stdout and stderr: if nobody reads them any more, the output is lost, but the daemon continues. */
export function tolerateClosedOutput(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error) => {
      if (!hasCode(error, 'EPIPE')) throw error;
    });
  }
}

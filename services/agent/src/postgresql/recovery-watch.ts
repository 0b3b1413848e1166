// Notices a server whose recovery has ended without a result. After a crash, PostgreSQL 18 overlooks the death of the
// startup process if that comes at once, as on a full disk. The server then stays in recovery for ever.
import type { Duration, Instant } from '@koi/lib/base/time';
import { now } from '../io/waiting.ts';
import { backgroundProcessOf } from './server/server-processes.ts';

/**
 * How long the startup process must be missing. At the normal end of a recovery, it may exit between the server's
 * answer and the listing of its processes.
 */
const STARTUP_MISSING_MIN: Duration = 2_000;

/**
 * Whether the checkpointer runs without a startup process. While a server ends its processes after a crash, it has no
 * checkpointer either.
 */
function lacksStartup(server: number): boolean {
  return (
    backgroundProcessOf(server, 'startup') === undefined &&
    backgroundProcessOf(server, 'checkpointer') !== undefined
  );
}

export class RecoveryWatch {
  #gone: { readonly server: number; readonly since: Instant } | undefined;

  /**
   * Records one observation, and returns whether the recovery has lacked its startup process for too long. `server`:
   * the postmaster's process id, if the server has just reported that it is in recovery.
   */
  isDeadAfter(server: number | undefined): boolean {
    const before = this.#gone;
    this.#gone = undefined;
    if (server === undefined || !lacksStartup(server)) return false;
    this.#gone = before?.server === server ? before : { server, since: now() };
    return now() - this.#gone.since >= STARTUP_MISSING_MIN;
  }
}

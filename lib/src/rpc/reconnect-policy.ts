// How long daemons wait for each other. Like the leases, these times grow with the heartbeat: a stream that
// takes longer to reopen than a lease lasts causes an unnecessary failover.
import type { Duration } from '../base/time.ts';

export type ReconnectPolicy = Readonly<ReturnType<typeof reconnectPolicyOf>>;

/** With a long heartbeat, longer waits would use up the rest of a lease after the other host has woken. */
const WAIT_MAX: Duration = 500;

/** The times for a cluster's heartbeat. */
export function reconnectPolicyOf(heartbeat: Duration) {
  return {
    /** A stream that was silent for this long is closed and opened again. */
    silenceMax: 3 * heartbeat,
    /** How long one attempt to connect may take. At default times that is less than a lost SYN's first retry. */
    attemptMax: 2.5 * heartbeat,
    /** The shortest and the longest wait before the next attempt. It doubles from one to the other. */
    waitMin: 0.25 * heartbeat,
    waitMax: Math.min(2.5 * heartbeat, WAIT_MAX),
  };
}

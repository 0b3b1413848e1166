// How long daemons wait for each other. Like the leases, these times grow with the heartbeat: a stream that
// takes longer to reopen than a lease lasts causes an unnecessary failover.
import type { Duration } from '../base/time.ts';
import type { ProtocolTimes } from '../config/lost-lease-times.ts';
import { streamSilenceMax } from '../config/timing-rules.ts';

export type ReconnectPolicy = Readonly<ReturnType<typeof reconnectPolicyOf>>;

/** With a long heartbeat, longer waits would use up the rest of a lease after the other host has woken. */
const WAIT_MAX: Duration = 500;

/** A throttled host may need this long when all others connect after its pause. Only a long lease has that time. */
const SLOW_HANDSHAKE: Duration = 3_000;

/** Derives the timeouts and retry delays of connections between daemons from the cluster's protocol times. */
export function reconnectPolicyOf({
  heartbeat,
  leaderLease,
}: Pick<ProtocolTimes, 'heartbeat' | 'leaderLease'>) {
  return {
    /** A stream that was silent for this long is closed and opened again. */
    silenceMax: streamSilenceMax({ heartbeat, leaderLease }),
    /** An elector refuses a second stream of a caller for this long. A woken one must not keep its leader waiting. */
    nameHeldFor: 3 * heartbeat,
    /** How long one attempt to connect may take. At default times that is less than a lost SYN's first retry. */
    attemptMax: 2.5 * heartbeat,
    /** How long one attempt to connect may take if the other host has accepted the connection. */
    handshakeMax: Math.max(2.5 * heartbeat, Math.min(leaderLease / 2, SLOW_HANDSHAKE)),
    /** The shortest and the longest wait before the next attempt. It doubles from one to the other. */
    waitMin: 0.25 * heartbeat,
    waitMax: Math.min(2.5 * heartbeat, WAIT_MAX),
  };
}

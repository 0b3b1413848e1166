// A host's watchdog: the timer that resets the host if its services are still promoted after a lost lease.
import type { Duration } from '../base/time.ts';

/** What koi-runner reports of its watchdog. */
export interface WatchdogState {
  /** As configured: `softdog`, or a path. */
  readonly device: string;
  /** `armed`: its timer runs. `idle`: it works, but nothing is promoted, or maintenance is on. */
  readonly state: 'armed' | 'idle' | 'failed';
  /** The cause and the remedy. Empty unless it has failed. */
  readonly problem: string;
  /** The device's shortest timeout; 0: not known. */
  readonly shortest: Duration;
}

// A host's watchdog: the timer that resets the host if its services are still promoted after a lost lease.
import type { Duration } from '../base/time.ts';

export const WATCHDOG_STATES = ['armed', 'idle', 'failed'] as const;

/** What koi-runner reports of its watchdog. */
export interface WatchdogState {
  /** As configured: `softdog`, `identity:` and a device's identity, or a path. */
  readonly device: string;
  /** `armed`: its timer runs. `idle`: it works, but nothing is promoted, or maintenance is on. */
  readonly state: (typeof WATCHDOG_STATES)[number];
  /** The cause and the remedy. Empty unless it has failed. */
  readonly problem: string;
  /** The device's shortest timeout; 0: not known. */
  readonly shortest: Duration;
  /** If `device` is a path, a name for the same device that survives a reboot. Absent if there is none. */
  readonly lastingName?: string | undefined;
}

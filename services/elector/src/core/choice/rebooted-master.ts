// M8: recognises that the master's host was rebooted, which has stopped everything that was promoted there. The host's
// name is not enough to tell, because a clone has the same name.
import { type Charter, commandFor } from '../facts/charter.ts';
import type { RosterEntry } from './roster.ts';

/** Whether a runner reports the same machine as the master's, but a different boot. */
export function hasRebooted(entry: RosterEntry | undefined, { masterBoot }: Charter): boolean {
  const boot = entry?.report?.boot;
  if (boot === undefined || masterBoot === undefined) return false;
  return boot.machine === masterBoot.machine && boot.id !== masterBoot.id;
}

/** Whether the master's host was rebooted, and has found no promoted service since, not even one started by hand. */
export function isDownAfterReboot(entry: RosterEntry, charter: Charter): boolean {
  return hasRebooted(entry, charter) && !entry.report?.awaitsStatus && !entry.report?.promoted;
}

/** Describes the wait for a master that was rebooted, and has not acknowledged the end of maintenance yet. */
export function describeReboot(holder: string, charter: Charter): string {
  return (
    `${holder} was rebooted during maintenance, and koi is checking that no service is active there. ` +
    `If that does not end, make sure of it yourself, and run ${commandFor(charter, `confirm-down ${holder}`)}`
  );
}

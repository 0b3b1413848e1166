// M8: recognizes that the master's host was rebooted, which has ended all that was promoted there. A name does not show
// that, since a clone has the same one.
import { type Charter, commandFor } from '../facts/charter.ts';
import type { RosterEntry } from './roster.ts';

/** Whether a runner reports another boot of the very machine on which the master has held its epoch. */
export function hasRebooted(entry: RosterEntry | undefined, { masterBoot }: Charter): boolean {
  const boot = entry?.report?.boot;
  if (boot === undefined || masterBoot === undefined) return false;
  return boot.machine === masterBoot.machine && boot.id !== masterBoot.id;
}

/** Whether nothing is promoted on the master's host after its reboot, not even what somebody has started by hand. */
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

// L3: lets a master serve again after it has demoted its databases, but failed to stop another service. It cannot
// release its epoch, and a database is promoted only once per epoch, so it gets a new epoch without an election.
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { Charter } from '../facts/charter.ts';
import type { RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';
import { nextSetNumber, setsAfterRelease } from './sealed-data.ts';
import { mayLackMaster } from './vacant-role.ts';

/** Whether the master asks for a new epoch, and has held the lease of the current one without a break. */
export function mayStayInNewEpoch(holder: RosterEntry, { charter, roster, now }: RuleInput) {
  if (!roster.heard(holder, now) || charter.target !== undefined || mayLackMaster(charter))
    return false;
  if (charter.maintenanceAcknowledged < charter.maintenanceChange) return false;
  const { awaitsEpoch = false, epoch, leaseEnded } = holder.report;
  return awaitsEpoch && epoch === charter.epoch && !leaseEnded;
}

/**
 * Returns the in-sync sets for the new epoch. Nobody seals, because no other host has been primary. A database that was
 * shut down cleanly must still have its own last position (D5), and any other one the position from its election.
 */
export function setsAfterStay(
  holder: RosterEntry,
  charter: Charter,
  seal: number | undefined,
): readonly InSyncSet[] {
  return setsAfterRelease(holder, charter, seal).map((set) => {
    const needed = set.end ?? (set.commits === 'off' ? undefined : set.needed);
    return { ...set, next: [], end: undefined, needed, number: nextSetNumber(charter) };
  });
}

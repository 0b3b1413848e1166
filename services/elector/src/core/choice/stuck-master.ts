// L3: lets a master serve again that has demoted its databases, and then could not stop another service. It cannot
// release its epoch, and a database is promoted only once in each. So it gets a new one without any election.
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { Charter } from '../facts/charter.ts';
import type { RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';
import { nextSetNumber, setsAfterRelease } from './sealed-data.ts';
import { mayLackMaster } from './vacant-role.ts';

/** Whether the charter's master asks for a new epoch, and has had the lease of this one all the time. */
export function mayStayInNewEpoch(holder: RosterEntry, { charter, roster, now }: RuleInput) {
  if (!roster.heard(holder, now) || charter.target !== undefined || mayLackMaster(charter))
    return false;
  if (charter.maintenanceAcknowledged < charter.maintenanceChange) return false;
  const { awaitsEpoch = false, epoch, leaseEnded } = holder.report;
  return awaitsEpoch && epoch === charter.epoch && !leaseEnded;
}

/**
 * Returns the in-sync sets for that epoch. Nobody seals, since no other host has been primary. A database that has
 * shut down in order needs its own last position (D5). Any other one still needs what its election has named.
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

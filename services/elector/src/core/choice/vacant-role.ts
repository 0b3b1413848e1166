// M2: decides when a leader need not wait for a master that it may not know. If hosts are so busy that leaders keep
// changing, each of them would otherwise start that wait anew, and nobody would become master.
import { type Charter, newestEpoch } from '../facts/charter.ts';
import { SKIPPED_EPOCHS } from '../leadership/lost-majority.ts';
import type { RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';

/**
 * P12: whether the charter may not know the latest master, because electors that were given up as lost may have elected
 * one. This ends with the next election.
 */
export function mayLackMaster(charter: Charter): boolean {
  return newestEpoch(charter) - charter.epoch >= SKIPPED_EPOCHS;
}

/**
 * Whether it is certain that no host is still master: an earlier leader has ended the last epoch, and no later one was
 * committed (C2). The runners' reports have to agree, in case an elector's disk was set back or replaced.
 */
export function isVacant(
  { charter, roster }: Pick<RuleInput, 'charter' | 'roster'>,
  term: number,
): boolean {
  if (charter.master !== undefined || charter.epoch === 0 || mayLackMaster(charter)) return false;
  return charter.runners.every((name) => holdsNothing(roster.get(name), term));
}

/**
 * Whether a runner reports, in this leader's term, that it has no lease and nothing promoted. Such a report was sent
 * after all earlier leaders had ended.
 */
function holdsNothing(entry: RosterEntry | undefined, term: number): boolean {
  if (entry?.report === undefined) return false;
  const { highestTerm, promoted, epoch, released, leaseEnded } = entry.report;
  return highestTerm >= term && !promoted && (released >= epoch || leaseEnded);
}

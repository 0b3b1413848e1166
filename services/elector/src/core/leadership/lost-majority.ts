// P12: changes the record of a stopped elector so that it can continue after a majority of the electors is lost.
import type { WallTime } from '@koi/lib/base/time';
import { type Decision, newestEpoch } from '../facts/charter.ts';
import type { ElectorRecord } from '../facts/effect.ts';

/**
 * How many terms the survivors skip, since the lost electors may have continued unheard for a while. A claim takes more
 * than half a second at default times.
 */
export const SKIPPED_TERMS = 1_000_000;

/**
 * How many epochs the survivors skip. Each stands for an election of a master. They are fewer than the terms, since
 * PostgreSQL needs a file for each epoch that it skips.
 */
export const SKIPPED_EPOCHS = 1_000;

/**
 * Returns an elector's record rewritten so that `survivors` are the only electors, with terms and epochs above those
 * that the lost ones may have used. Returns it unchanged if no elector is lost, and undefined if it has no charter. All
 * survivors skip the same number of terms, so the newest of their charters stays the newest.
 */
export function recordForSurvivors(
  survivors: readonly string[],
  record: ElectorRecord,
  at: WallTime,
): ElectorRecord | undefined {
  const { charter } = record;
  if (charter === undefined) return undefined;
  const lost = charter.electors.filter((name) => !survivors.includes(name));
  if (lost.length === 0) return record;
  const term = charter.version.term + SKIPPED_TERMS;
  const decision: Decision = {
    number: (charter.decisions.at(-1)?.number ?? 0) + 1,
    kind: 'decision',
    at,
    term,
    epoch: charter.epoch,
    subject: '',
    rule: 'continue-without',
    text: `an administrator gave up on the electors ${lost.join(', ')}: anything that only they knew is lost`,
    rejected: [],
  };
  const { restart: _, ...kept } = charter;
  return {
    ...record,
    grantedTerm: Math.max(record.grantedTerm + SKIPPED_TERMS, term),
    grantedTo: undefined,
    charter: {
      ...kept,
      version: { ...charter.version, term },
      revision: charter.revision + 1,
      electors: survivors.toSorted(),
      groupEpoch: newestEpoch(charter) + SKIPPED_EPOCHS,
      decisions: [...charter.decisions, decision],
    },
  };
}

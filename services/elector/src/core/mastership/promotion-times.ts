// K2: tells the new master of a planned switchover how long its applications usually take, since it may never have
// promoted them itself.

import type { PromotionTime } from '@koi/lib/protocol/report';
import type { RosterEntry } from '../choice/roster.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { isOnTrial } from '../choice/switchover-trial.ts';

/** Returns the longest time that any host has measured for each service. Undefined if the master needs none. */
export function promotionTimesFor(
  { report }: RosterEntry,
  { charter, roster }: Pick<RuleInput, 'charter' | 'roster'>,
): readonly PromotionTime[] | undefined {
  // Giving up early pays only if the role can go back (M19).
  if (report === undefined || !isOnTrial(charter)) return undefined;
  const measured = charter.runners
    .flatMap((name) => roster.get(name)?.report?.trackRecord?.promotionTimes ?? [])
    .toSorted((a, b) => b.longest - a.longest);
  const times = report.services.flatMap(
    ({ name }) => measured.find(({ service }) => service === name) ?? [],
  );
  return times.length === 0 ? undefined : times;
}

// K2: tells the new master of a planned switchover how long its applications usually take, since it may never have
// promoted them itself.
import { type PromotionTime, servesAsMaster } from '@koi/lib/protocol/report';
import type { RosterEntry } from '../choice/roster.ts';
import type { RuleInput } from '../choice/rule-input.ts';

/** Returns the longest time that any host has measured for each service. Undefined if the master needs none. */
export function promotionTimesFor(
  { report }: RosterEntry,
  { charter, roster }: Pick<RuleInput, 'charter' | 'roster'>,
): readonly PromotionTime[] | undefined {
  if (report === undefined || servesAsMaster(report)) return undefined;
  if (!charter.decisions.some(({ rule, epoch }) => rule === 'target' && epoch === charter.epoch))
    return undefined;
  const measured = charter.runners
    .flatMap((name) => roster.get(name)?.report?.trackRecord?.promotionTimes ?? [])
    .toSorted((a, b) => b.longest - a.longest);
  const times = report.services.flatMap(
    ({ name }) => measured.find(({ service }) => service === name) ?? [],
  );
  return times.length === 0 ? undefined : times;
}

// Ranks the electable runners for `koi-admin why`: the order in which they would be chosen.
import type { ChoiceRule } from '../facts/rule-names.ts';
import { type Candidate, PREFERENCES } from './preferences.ts';
import type { RuleInput } from './rule-input.ts';
import { choose, drawbacksOf, electable, prefer, withoutDrawbacks } from './rules.ts';
import { fullDiskReason } from './switchover-trial.ts';

/** A runner's place in the ranking, with the rule that puts it there. */
export interface Rank {
  readonly runner: string;
  readonly rule: ChoiceRule | 'recently-failed' | 'lacks-service';
  readonly reason: string;
}

/** Returns the electable runners in the order in which they would be chosen, each with the reason for its place. */
export function ranking(input: RuleInput): readonly Rank[] {
  const first = choose(input);
  if (first.chosen === undefined) return [];
  const places: Rank[] = [{ runner: first.chosen.name, rule: first.rule, reason: first.reason }];
  let before = first.chosen;
  let left = electable(input);
  while (true) {
    left = left.filter(({ name }) => name !== before.name);
    const { preferred } = withoutDrawbacks(left, input.options.promotionHold);
    const next = prefer(preferred)?.chosen;
    if (next === undefined) return places;
    places.push(laterPlace(next, before, input));
    before = next;
  }
}

/** Returns why `entry` ranks directly below `before`. */
function laterPlace(entry: Candidate, before: Candidate, { charter, options }: RuleInput): Rank {
  const runner = entry.name;
  if (before.name === charter.target) {
    const reason =
      fullDiskReason(charter.decisions) === undefined
        ? `an administrator requested ${before.name}`
        : `koi is handing over to ${before.name}`;
    return { runner, rule: 'target', reason };
  }
  const shared = drawbacksOf(before, options.promotionHold).map(({ rule }) => rule);
  const drawback = drawbacksOf(entry, options.promotionHold).find(
    ({ rule }) => !shared.includes(rule),
  );
  if (drawback !== undefined) return drawback;
  const preference = PREFERENCES.find(({ compare }) => compare(before, entry) !== 0);
  const why = preference?.behind(entry.report) ?? '';
  return {
    runner,
    rule: preference?.name ?? 'greatest-name',
    reason: `after ${before.name}: ${why}`,
  };
}

// Ranks the electable runners for `koi-admin why`: the order in which they would be chosen.
import type { ChoiceRule } from '../facts/rule-names.ts';
import { type Candidate, heldBack, PREFERENCES } from './preferences.ts';
import type { RuleInput } from './rule-input.ts';
import { choose, electable, prefer, withoutRecentFailures } from './rules.ts';

/** A runner's place in the ranking, with the rule that puts it there. */
export interface Rank {
  readonly runner: string;
  readonly rule: ChoiceRule | 'recently-failed';
  readonly reason: string;
}

/** The electable runners, the next master first. */
export function ranking(input: RuleInput): readonly Rank[] {
  const first = choose(input);
  if (first.chosen === undefined) return [];
  const places: Rank[] = [{ runner: first.chosen.name, rule: first.rule, reason: first.reason }];
  let before = first.chosen;
  let left = electable(input);
  while (true) {
    left = left.filter(({ name }) => name !== before.name);
    const { preferred } = withoutRecentFailures(left, input.options.promotionHold);
    const next = prefer(preferred)?.chosen;
    if (next === undefined) return places;
    places.push(laterPlace(next, before, input));
    before = next;
  }
}

function laterPlace(entry: Candidate, before: Candidate, { charter, options }: RuleInput): Rank {
  const runner = entry.name;
  if (before.name === charter.target) {
    return { runner, rule: 'target', reason: `an administrator wants ${before.name}` };
  }
  const held = heldBack(entry.report, options.promotionHold);
  const both = heldBack(before.report, options.promotionHold) !== undefined;
  if (held !== undefined && !both) return { runner, rule: 'recently-failed', reason: held };
  const preference = PREFERENCES.find(({ compare }) => compare(before, entry) !== 0);
  const why = preference?.behind(entry.report) ?? '';
  return {
    runner,
    rule: preference?.name ?? 'greatest-name',
    reason: `after ${before.name}: ${why}`,
  };
}

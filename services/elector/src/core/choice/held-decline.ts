// F9: the remedy for a master that runs without one of its databases, since that has declined.
import { commandFor } from '../facts/charter.ts';
import type { RuleInput } from './rule-input.ts';

/** Names the orders that end the wait of such a database. Undefined if the master has none. */
export function describeHeldDecline({ charter, roster }: RuleInput): string | undefined {
  const { master, inSync } = charter;
  const { services = [] } = roster.get(master)?.report ?? {};
  const held = services.find(
    ({ name, contained }) => contained && inSync.some(({ service }) => service === name),
  );
  if (held === undefined) return undefined;
  const demote = commandFor(charter, 'demote --wait');
  const promote = commandFor(charter, `promote ${master} --accept-loss`);
  const remedy = `To continue with the data on ${master} instead, run ${demote}, then ${promote}`;
  return `${held.name} has no primary until a standby is in sync for all databases. ${remedy}`;
}

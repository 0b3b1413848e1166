// P14: judges the orders that exclude a host or one of its keys, and that admit it again.
import { EXCLUSIONS_MAX, isExcluded } from '@koi/lib/protocol/exclusion';
import type { RuleInput } from '../choice/rule-input.ts';
import type { Command } from '../facts/input.ts';
import type { OrderVerdict } from './order-verdicts.ts';

type ExclusionCommand = Extract<Command, { kind: 'exclude' | 'admit' }>;

/** How much of a fingerprint an event shows. */
const SHOWN_DIGITS = 16;

/** Returns the change of the charter's exclusions, a refusal, or `holds`. `groups`: the state of each group. */
export function judgeExclusion(
  { kind, host, key }: ExclusionCommand,
  groups: readonly RuleInput[],
): OrderVerdict {
  const present = groups[0]?.charter.exclusions ?? [];
  if (isExcluded(present, host, key) === (kind === 'exclude')) return { kind: 'holds' };
  const who = key === '' ? host : `the key ${key.slice(0, SHOWN_DIGITS)} of ${host}`;
  const note = { kind: 'change', subject: host, rule: kind } as const;
  if (kind === 'admit') {
    const exclusions = present.filter((one) => one.host !== host || one.key !== key);
    return { ...note, change: { exclusions }, text: `an administrator admitted ${who} again` };
  }
  const objection = groups.map((group) => objectionTo(host, key, group)).find(Boolean);
  if (objection !== undefined) return { kind: 'refused', reason: 'RUNNER_IN_USE', text: objection };
  if (present.length >= EXCLUSIONS_MAX) {
    const remedy = 'replace the CA, and then end the old exclusions with "koi-admin admit"';
    const text = `${EXCLUSIONS_MAX} hosts and keys are already excluded: ${remedy}`;
    return { kind: 'refused', reason: 'TOO_MANY_EXCLUSIONS', text };
  }
  const exclusions = [...present, { host, key }];
  return { ...note, change: { exclusions }, text: `an administrator excluded ${who}` };
}

/** Returns why a group still needs this host. A dead master may get a new machine, so its key can be excluded. */
function objectionTo(host: string, key: string, { charter, roster, now }: RuleInput) {
  if (roster.heard(roster.get(host), now))
    return `${host} is still responding: stop koi-runner there first`;
  if (key === '' && (host === charter.master || host === charter.target))
    return `${host} is the master, or has been requested as master: wait until another host has taken over`;
  return undefined;
}

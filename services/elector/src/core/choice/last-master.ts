// M18: after an outage of all hosts, only the last master is known to have the newest data of a user's own service.
import { NEVER } from '@koi/lib/base/time';
import type { Report } from '@koi/lib/protocol/report';
import { hasUnknownData } from '@koi/lib/protocol/reported-agent';
import { commandFor } from '../facts/charter.ts';
import { CHOICE_RULES } from '../facts/rule-names.ts';
import type { Waiting } from '../facts/view.ts';
import { hasRebooted } from './rebooted-master.ts';
import type { RuleInput } from './rule-input.ts';
import { mayLackMaster } from './vacant-role.ts';

function ownServiceIn({ services }: Report): string | undefined {
  return services.find(({ digests }) => hasUnknownData(digests))?.name;
}

/** Whether a runner has come as far as it will without a master. */
function hasStarted({ state, mode }: Report): boolean {
  return mode === 'passive' || state === 'standby' || state === 'failed';
}

/** Returns the last master, unless an administrator has given it up since. */
export function unreplacedMaster({ charter }: RuleInput): string | undefined {
  const index = charter.decisions.findLastIndex(({ rule }) => CHOICE_RULES.has(rule));
  const name = charter.decisions[index]?.subject;
  const isGivenUp = charter.decisions
    .slice(index)
    .some(
      ({ rule, subject }) => subject === name && (rule === 'forget' || rule === 'confirmed-down'),
    );
  return isGivenUp || mayLackMaster(charter) ? undefined : name;
}

/**
 * Returns the last master if it went down together with all other runners, so that each of them may have been away for
 * much longer. Undefined if an in-sync set shows who has the newest data, or if no service may have any.
 */
export function onlyCurrentHost(input: RuleInput): string | undefined {
  const { charter, roster } = input;
  const name = charter.inSync.length === 0 ? unreplacedMaster(input) : undefined;
  const entry = roster.get(name);
  if (name === undefined || (entry?.report !== undefined && !hasRebooted(entry, charter)))
    return undefined;
  const others = roster.all().flatMap((one) => (one !== entry && one.report) || []);
  const isUnfollowed = others.every(({ followed = 0 }) => followed < charter.epoch);
  return isUnfollowed && others.some(ownServiceIn) ? name : undefined;
}

/** Returns the wait for that host to come back and start its services, unless an administrator has chosen a master. */
export function awaitedLastMaster(input: RuleInput): Waiting | undefined {
  const { charter, roster, now } = input;
  const name = charter.target === undefined ? onlyCurrentHost(input) : undefined;
  const entry = roster.get(name);
  const isBack = roster.heard(entry, now) && hasStarted(entry.report);
  if (name === undefined || isBack || charter.stopped.includes(name)) return undefined;
  const service = roster
    .all()
    .map(({ report }) => report && ownServiceIn(report))
    .find(Boolean);
  const text =
    `all hosts were down, and only the last master, ${name}, is known to have the newest data of ${service}: ` +
    `start it, or run ${commandFor(charter, 'promote NAME')} to continue with another host`;
  return { rule: 'last-master-awaited', text, until: NEVER };
}

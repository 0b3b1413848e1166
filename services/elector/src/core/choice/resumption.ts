// Decides whether a master whose primary is suspended may continue (S2 to S4). It then gets a new epoch like any
// master, but nobody has to seal: that primary has every commit.
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { Report } from '@koi/lib/protocol/report';
import { type Charter, promotionEpoch } from '../facts/charter.ts';
import type { RejectionRule } from '../facts/rule-names.ts';
import { rejection } from './eligibility.ts';
import { type ObstacleInput, stillPromoted } from './obstacle.ts';
import type { RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';
import { type Chosen, candidateOf } from './rules.ts';
import { nextSetNumber } from './sealed-data.ts';
import { mayLackMaster } from './vacant-role.ts';

/** The reasons against a suspended master that pass by themselves when the network is back. */
const TRANSIENT_REJECTIONS: readonly string[] = [
  'not-heard',
  'not-connected',
  'late-reports',
  'not-standby',
] satisfies RejectionRule[];

/** Whether a primary is frozen, and no other service is promoted. */
function isSuspended(report: Report | undefined): report is Report {
  return report?.promoted === false && report.services.some(({ suspended }) => suspended);
}

/**
 * S3, S4: returns the oldest epoch whose primary this runner may suspend (freeze), or keep suspended, to be resumed
 * later. Undefined if it would not be resumed. The primary is killed then, and can seal after its restart.
 */
export function resumableFrom(entry: RosterEntry, input: RuleInput): number | undefined {
  const { charter } = input;
  const { report } = entry;
  if (charter.maintenance || charter.manual || charter.target !== undefined) return undefined;
  if (charter.epoch === 0 || mayLackMaster(charter)) return undefined;
  if (!isSuspended(report)) return promotionEpoch(charter);
  // F6: with `off` no commit depends on seals, and a server that was only demoted still has the most data.
  const isKept = ({ service, commits }: InSyncSet) =>
    report.services.some(
      ({ name, suspended, state }) =>
        name === service && (suspended || (commits === 'off' && state === 'started')),
    );
  const rule = rejection(entry, input)?.rule;
  const mayReturn = rule === undefined || TRANSIENT_REJECTIONS.includes(rule);
  return mayReturn && charter.inSync.every(isKept) ? promotionEpoch(charter) : undefined;
}

/** S2: returns the choice of the suspended master if it can be elected again now, otherwise undefined. */
export function resumption(input: ObstacleInput): Chosen | undefined {
  const { charter, roster, now } = input;
  const entry = roster.all().find((one) => mayResume(one, input));
  if (!roster.heard(entry, now)) return undefined;
  // M2: its report shows that it is down only if no later epoch can have been leased.
  const isDown =
    entry.report.epoch === charter.epoch ||
    (charter.master === undefined && now >= input.countedOutAt);
  if (!isDown || now < input.restsUntil || stillPromoted(input, input.gone) !== undefined)
    return undefined;
  const reason = 'it had only suspended its primary, and no other host was elected in the meantime';
  return { chosen: candidateOf(entry, input), rule: 'resumed', reason, rejections: [] };
}

function mayResume(entry: RosterEntry, input: RuleInput): boolean {
  const { report } = entry;
  if (!isSuspended(report) || !report.leaseEnded || report.state !== 'live') return false;
  const from = resumableFrom(entry, input);
  if (from === undefined || report.epoch < from || report.epoch > input.charter.epoch) return false;
  // This is the last rule, so no other one rejects it.
  return rejection(entry, input)?.rule === 'not-standby';
}

/**
 * Returns the in-sync sets for the new epoch of a resumed master. The members stay, since commits go on waiting for
 * them. D2: proposed members are dropped, since a proposal ends with its epoch. F6: a service with `off` may be
 * promoted anew, so it drops `needed`: a loss that was accepted for the last election must not count again.
 */
export function setsAfterResumption(charter: Charter): readonly InSyncSet[] {
  return charter.inSync.map((set) => {
    const needed = set.commits === 'off' ? undefined : set.needed;
    if (set.next.length === 0 && needed === set.needed) return set;
    return { ...set, next: [], needed, number: nextSetNumber(charter) };
  });
}

// Says for each service with data whether an election loses anything that was confirmed, and how koi knows that.
import { IN_SYNC_SETS_MAX, type InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { ServiceReport } from '@koi/lib/protocol/report';
import { KNOWN_AGENTS } from '@koi/lib/protocol/reported-agent';
import type { Charter } from '../facts/charter.ts';
import { type DataReason, type DataReport, LOSS_BY_REASON } from '../facts/failover.ts';
import { CHOICE_RULES } from '../facts/rule-names.ts';
import type { RuleInput } from './rule-input.ts';
import { NO_DATA, serviceOf } from './seal-answers.ts';
import { lacksRows } from './unlogged-rows.ts';

/** While one of these checks does not pass, a primary confirms writes that a standby in sync may never get. */
const LOSS_CHECKS: readonly string[] = [
  'all-commits-wait',
  'commits-reach-disks',
  'has-safe-tables',
  'keeps-logical-slots',
  'logs-everything',
  'only-own-confirmations',
  'plain-files',
  'standbys-have-all-tables',
];

/** D7: whether an administrator, or a host's settings, have accepted a loss since the last election. */
function isLossAccepted({ needed }: InSyncSet, { decisions }: Charter): boolean {
  const last = decisions.findLastIndex(({ rule }) => CHOICE_RULES.has(rule));
  const orders = decisions.slice(last + 1).filter(({ subject }) => subject === needed?.host);
  return (
    needed?.data === NO_DATA &&
    orders.some(({ rule }) => rule === 'accept-loss' || rule === 'promote')
  );
}

function isOfFiles(digests: string): boolean {
  return digests.startsWith(`agent=${KNOWN_AGENTS.files}`);
}

function reasonByPolicy({ commits, end }: InSyncSet, digests: string): DataReason {
  if (end !== undefined) return 'handed-over';
  if (commits !== 'off') return 'in-sync';
  return isOfFiles(digests) ? 'copied-files' : 'asynchronous';
}

/** `before`: the service as the last master has last reported it. `after`: as the new one has. */
function reportOf(
  set: InSyncSet,
  charter: Charter,
  before: ServiceReport | undefined,
  after: ServiceReport | undefined,
): DataReport {
  const report = (reason: DataReason, check = '') => ({ service: set.service, reason, check });
  if (isLossAccepted(set, charter)) return report('accept-loss');
  const open = before?.checks?.find(
    ({ name, result, untried }) => result !== 'passed' && !untried && LOSS_CHECKS.includes(name),
  );
  if (open !== undefined) return report('failed-check', open.name);
  const digests = after?.digests ?? '';
  const reason = reasonByPolicy(set, digests);
  if (lacksRows(after) && reason !== 'asynchronous') return report('unlogged-tables');
  // Only the last master has reported its checks, and a leader that has started since then has not seen them.
  if (before === undefined && LOSS_BY_REASON[reason] === 'none') return report('checks-unknown');
  // Files that were handed over in order are whole, whatever they contain.
  const givesUpSome = digests.includes(' may-lose=') && !isOfFiles(digests);
  return report(givesUpSome && reason !== 'asynchronous' ? 'may-lose' : reason);
}

/** Returns the reports for the election of `chosen`. `input` has the sets as they were before it. */
export function dataReports(chosen: string, { charter, roster }: RuleInput): readonly DataReport[] {
  const last = charter.decisions.findLast(({ rule }) => CHOICE_RULES.has(rule))?.subject;
  if (last === undefined) return [];
  const [from, to] = [roster.get(last), roster.get(chosen)];
  const replicated = charter.inSync.map((set) =>
    reportOf(set, charter, serviceOf(from, set.service), serviceOf(to, set.service)),
  );
  const others = (last === chosen ? [] : (to?.report?.services ?? []))
    .filter(
      ({ name, data }) => data !== undefined && !replicated.some(({ service }) => service === name),
    )
    .map(({ name }): DataReport => ({ service: name, reason: 'not-replicated', check: '' }));
  return [...replicated, ...others].slice(0, IN_SYNC_SETS_MAX);
}

/** S2, L3: returns the reports for a new epoch in which the same servers continue. */
export function unchangedData({ inSync }: Charter): readonly DataReport[] {
  return inSync.map(({ service }) => ({ service, reason: 'same-server', check: '' }));
}

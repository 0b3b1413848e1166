// Says in one sentence why a host could not take over. The page and notifications show only this sentence
// first, so it names one host and one cause.
import { isEssential } from '@koi/lib/protocol/report';
import { rejectionOf } from '../choice/eligibility.ts';
import {
  describeFailedChecks,
  explainingCheck,
  type FailedCheck,
} from '../choice/failed-checks.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import type { Rejection } from '../facts/charter.ts';
import type { MainReason } from '../facts/view.ts';

/** These hosts are not meant to take over, so they are never the cause. */
const BYSTANDERS: readonly Rejection['rule'][] = ['passive', 'read-replica'];

const PREDICATES: Partial<Record<Rejection['rule'], string>> = {
  'not-heard': 'does not answer',
  'not-connected': 'has no connection to the leader',
  'late-reports': 'answers too slowly',
  'other-times': 'has other time settings than the electors',
  'in-maintenance': 'is still in maintenance',
  declined: 'has declined to be master',
  'lacks-service': 'cannot run all services of the master',
  'not-in-sync': 'is not in sync with the master',
};

/** Creates a reason against a failover that no administrator has intended. */
export function unplanned(text: string): MainReason {
  return { text, planned: false };
}

/** Creates a reason against a failover that an administrator has caused on purpose. */
export function planned(text: string): MainReason {
  return { text, planned: true };
}

/** Creates the unplanned reason against a failover that a check fails on a host. */
export function failedCheckOn(host: string, check: FailedCheck): MainReason {
  return unplanned(describeFailedChecks(host, [check]) ?? '');
}

/**
 * Returns one short sentence on why a runner cannot be elected. Undefined if it can be, or is not meant to take over: a
 * passive host or a read replica.
 */
export function unelectable(host: string, input: RuleInput): MainReason | undefined {
  const rule = rejectionOf(host, input)?.rule;
  if (rule === undefined || BYSTANDERS.includes(rule)) return undefined;
  const report = input.roster.get(host)?.report;
  // Silence comes first among the rules, and would hide that the host is passive.
  if (report?.mode === 'passive' && report.declined === undefined) return undefined;
  if (input.charter.stopped.includes(host)) return stoppedHost(host);
  const predicate = PREDICATES[rule];
  if (predicate !== undefined && rule !== 'not-in-sync') return unplanned(`${host} ${predicate}`);
  const failed = report?.services.filter(isEssential).find(({ failure }) => failure !== '');
  if (failed !== undefined)
    return unplanned(`${failed.name} has failed on ${host}: ${failed.failure}`);
  const check = report && explainingCheck(report);
  if (check !== undefined) return failedCheckOn(host, check);
  return unplanned(`${host} ${predicate ?? 'is not ready to take over'}`);
}

/** Creates the planned reason against a failover that an administrator has stopped a host. */
export function stoppedHost(host: string): MainReason {
  return planned(`an administrator has stopped ${host}`);
}

/**
 * Returns the first unplanned reason, since a failure matters more than planned work, or else the first reason.
 * Undefined for an empty list.
 */
export function mainReasonAmong(reasons: readonly MainReason[]): MainReason | undefined {
  return reasons.find((reason) => !reason.planned) ?? reasons[0];
}

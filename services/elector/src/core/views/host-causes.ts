// Says in one sentence why a host could not take over, and what to do about it.
import { isEssential } from '@koi/lib/protocol/report';
import { rejectionOf } from '../choice/eligibility.ts';
import {
  describeFailedChecks,
  explainingCheck,
  type FailedCheck,
} from '../choice/failed-checks.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { hostWithFullDisk } from '../choice/switchover-trial.ts';
import { type Charter, commandFor, type Rejection } from '../facts/charter.ts';
import { type Cause, planned, type ReasonCode, unplanned } from '../facts/reason.ts';

/** These hosts are not meant to take over, so they are never the cause. */
const BYSTANDERS: readonly Rejection['rule'][] = ['passive', 'read-replica'];

const PREDICATES: Partial<Record<Rejection['rule'], string>> = {
  'not-heard': 'is not responding',
  'not-connected': 'has no connection to the leader',
  'late-reports': 'is responding too slowly',
  'other-times': 'has different timing settings from the electors',
  'in-maintenance': 'is still in maintenance',
  declined: 'has declined to be master',
  'lacks-service': 'cannot run all services of the master',
  'not-in-sync': 'is not in sync with the master',
};

const REMEDIES: Partial<Record<Rejection['rule'], (host: string) => string>> = {
  'not-heard': (host) => `start ${host}. If it is running, check its network and its koi-runner`,
  'not-connected': (host) => `check the network and the firewalls between ${host} and the leader`,
  'late-reports': (host) => `reduce the load on ${host}, or choose longer timeouts`,
  'other-times': () => 'use the same timing settings in koi.yaml on all hosts',
  'lacks-service': () => 'copy the services to it with "koi-setup copy-services"',
  'not-in-sync': (host) =>
    `wait until ${host} has caught up. "koi-admin get-cluster" shows its progress`,
};

const CODES: Partial<Record<Rejection['rule'], ReasonCode>> = {
  'not-heard': 'not-responding',
  'lacks-service': 'service-missing',
  'not-in-sync': 'not-in-sync',
};

/** Creates the cause that a check fails on a host, or has no result there. */
export function failedCheckOn(host: string, check: FailedCheck): Cause {
  const code = check.untried ? 'check-unknown' : 'check-failed';
  const cause = describeFailedChecks(host, [check]) ?? '';
  return unplanned(code, cause, { host, service: check.service, check: check.name });
}

/**
 * Returns one short sentence on why a runner cannot be elected. Undefined if it can be, or is not meant to take over: a
 * passive host or a read replica.
 */
export function unelectable(host: string, input: RuleInput): Cause | undefined {
  const rule = rejectionOf(host, input)?.rule;
  if (rule === undefined || BYSTANDERS.includes(rule)) return undefined;
  const report = input.roster.get(host)?.report;
  // Silence comes first among the rules, and would hide that the host is passive.
  if (report?.mode === 'passive' && report.declined === undefined) return undefined;
  if (input.charter.stopped.includes(host)) return stoppedHost(host, input.charter);
  const predicate = PREDICATES[rule];
  // No check runs while its server tries to start on that disk.
  const mayBeFull = rule === 'not-in-sync' && hostWithFullDisk(input.charter.decisions) === host;
  const remedy = mayBeFull
    ? `free up space on ${host} if its disk is still full, and wait until it has caught up`
    : REMEDIES[rule]?.(host);
  const code = CODES[rule] ?? 'not-electable';
  if (predicate !== undefined && rule !== 'not-in-sync')
    return unplanned(code, `${host} ${predicate}`, { host, remedy });
  const failed = report?.services.filter(isEssential).find(({ failure }) => failure !== '');
  if (failed !== undefined)
    return unplanned('service-failed', `${failed.name} has failed on ${host}: ${failed.failure}`, {
      host,
      service: failed.name,
      remedy: `fix the problem that "koi-admin failures ${host}" shows, then run "koi-admin recover ${host}"`,
    });
  const check = report && explainingCheck(report);
  if (check !== undefined) return failedCheckOn(host, check);
  return unplanned(code, `${host} ${predicate ?? 'is not ready to take over'}`, { host, remedy });
}

/** Creates the cause that an administrator has stopped a host. */
export function stoppedHost(host: string, charter: Charter): Cause {
  const remedy = `run ${commandFor(charter, `start ${host}`)}`;
  return planned('stopped', `an administrator has stopped ${host}`, { host, remedy });
}

/** Returns the first unplanned cause, since a failure matters more than planned work, or else the first one. */
export function mainCauseAmong(causes: readonly Cause[]): Cause | undefined {
  return causes.find((cause) => !cause.planned) ?? causes[0];
}

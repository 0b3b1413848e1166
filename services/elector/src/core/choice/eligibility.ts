// The rules that decide whether a runner can be master. The first rule that has a reason against it rejects it. The
// log, the timeline and `koi-admin` show these reasons.
import { describeDuration } from '@koi/lib/base/time';
import { isEssential, type Report, type RunnerState } from '@koi/lib/protocol/report';
import type { Readings } from '@koi/lib/protocol/service-health';
import { lackOfData, type Rejection } from '../facts/charter.ts';
import { isLeasable } from '../facts/lease-lengths.ts';
import type { RejectionRule } from '../facts/rule-names.ts';
import { explainingCheck } from './failed-checks.ts';
import { describeRemoved, hasRemoved } from './forgotten-service.ts';
import { describeReplica, isRejectedAsReplica } from './read-replicas.ts';
import type { RosterEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';

interface ElectableRule {
  readonly name: RejectionRule;
  /** A reason against the runner, or undefined. `report` is its last one, however old. */
  readonly against: (entry: RosterEntry, report: Report, input: RuleInput) => string | undefined;
}

const STATES_ABOVE_LIVE: readonly RunnerState[] = ['standby', 'master'];

/** The reasons against a runner, in order. */
const ELECTABLE: readonly ElectableRule[] = [
  {
    name: 'not-heard',
    against: (entry, _report, { roster, now }) =>
      roster.fresh(entry, now)
        ? undefined
        : `no response for ${describeDuration(now - entry.heardAt)}`,
  },
  {
    name: 'not-connected',
    against: (entry, _report, { roster }) =>
      roster.reaches(entry) ? undefined : 'it has lost its connection to the leader',
  },
  {
    // M2: a runner that would get no lease must not be elected.
    name: 'late-reports',
    against: (entry, report, { options, now }) =>
      isLeasable({ ...entry, report }, options.times, now)
        ? undefined
        : describeLateness(entry, report),
  },
  {
    name: 'other-times',
    against: (entry, _report, { options }) =>
      entry.digest === options.timesDigest
        ? undefined
        : "its timing settings differ from the electors'",
  },
  {
    name: 'in-maintenance',
    against: (_entry, report) => (report.maintenance ? 'still in maintenance' : undefined),
  },
  {
    name: 'declined',
    against: ({ name }, { declined }, { resting }) => {
      const reason = declined ?? resting?.get(name);
      return reason && `it has declined: ${reason}`;
    },
  },
  {
    name: 'passive',
    against: (_entry, report) => (report.mode === 'passive' ? 'configured as passive' : undefined),
  },
  {
    name: 'stopped',
    against: (entry, _report, { charter }) =>
      charter.stopped.includes(entry.name) ? 'stopped by an administrator' : undefined,
  },
  {
    name: 'read-replica',
    against: (entry, report, { charter }) =>
      isRejectedAsReplica(entry.name, report, charter) ? 'configured as a read replica' : undefined,
  },
  {
    // D4, D6: a promoted runner must be a member of every in-sync set.
    name: 'not-in-sync',
    against: (entry, _report, { charter }) => lackOfData(entry.name, charter),
  },
  {
    // D6: it may have the same data under another name, and would confirm commits that this set does not cover.
    name: 'lacks-service',
    against: (entry, _report, { charter }) => {
      const set = charter.inSync.find(
        ({ service, commits }) => commits !== 'off' && hasRemoved(entry, service),
      );
      return set && describeRemoved(set.service, [entry.name]);
    },
  },
  {
    name: 'not-standby',
    against: ({ readings }, report, { charter }) => {
      if (STATES_ABOVE_LIVE.includes(report.state)) return undefined;
      const state = describeState(report, readings?.all);
      // Without a master this reason may be all that people read, and a failed check has the remedy.
      const isStuck = charter.master === undefined && report.state === 'live';
      const check = isStuck ? explainingCheck(report) : undefined;
      return check === undefined || state.includes(check.text) ? state : `${state}: ${check.text}`;
    },
  },
];

function describeLateness({ delay }: RosterEntry, { unanswered }: Report): string {
  if (unanswered >= delay) return `it has received no reply for ${describeDuration(unanswered)}`;
  return `its reports arrive ${describeDuration(delay)} late`;
}

/**
 * Describes the state of a runner that is not a standby, with its cause, as in "failed: web is disabled". People would
 * misread the word `live`, so for that state only the cause is returned: "web is not promotable".
 */
export function describeState(report: Report, readings: readonly Readings[] = []): string {
  const services = report.services.filter(isEssential);
  const failed = services.find((service) => service.failure !== '');
  if (report.state === 'failed') {
    const disabled = report.services.find((service) => service.disabled);
    if (failed === undefined && disabled !== undefined)
      return `failed: ${disabled.name} is disabled`;
    return failed === undefined ? 'failed' : `failed: ${failed.name}: ${failed.failure}`;
  }
  const waiting = [...services, ...report.services].find((service) => !service.promotable);
  if (report.state === 'live') {
    if (waiting === undefined) return 'its services are not ready yet';
    if (waiting.suspended) return `${waiting.name} is suspended`;
    if (waiting.failure !== '') return `${waiting.name}: ${waiting.failure}`;
    // A service may stay unpromotable for a backlog that fails no check.
    const backlog = readings.find(({ service }) => service === waiting.name)?.takeover?.text;
    const state = `${waiting.name} is not promotable${backlog ? `: ${backlog}` : ''}`;
    return describeReplica(report) ?? state;
  }
  return `${report.state}, not standby`;
}

/** Returns why a runner cannot be master, by the first rule that rejects it, or undefined if it can be elected. */
export function rejection(entry: RosterEntry, input: RuleInput): Rejection | undefined {
  const { report } = entry;
  if (report === undefined) return unheardRejection(entry.name);
  for (const rule of ELECTABLE) {
    const reason = rule.against(entry, report, input);
    if (reason !== undefined) return { runner: entry.name, rule: rule.name, reason };
  }
  return undefined;
}

/** Returns the reason against electing a runner that has never reported to this elector. */
export function unheardRejection(runner: string): Rejection {
  return { runner, rule: 'not-heard', reason: 'has not reported yet' };
}

/**
 * Returns why the named runner cannot be master, or undefined if it can. A runner that has never reported is rejected.
 */
export function rejectionOf(name: string, input: RuleInput): Rejection | undefined {
  const entry = input.roster.get(name);
  return entry === undefined ? unheardRejection(name) : rejection(entry, input);
}

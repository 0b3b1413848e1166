// The rules that order the electable runners. A runner that failed recently comes last. Among the others, the first
// preference that distinguishes two runners decides.
import { type Duration, describeDuration } from '@koi/lib/base/time';
import type { Report } from '@koi/lib/protocol/report';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import type { PreferenceRule } from '../facts/rule-names.ts';
import { failedChecks, hasFailedCheck, namesOf } from './failed-checks.ts';
import type { ReportedEntry } from './roster.ts';

/** Returns how long ago a runner failed, if that is less than `promotionHold`, otherwise undefined. */
export function recentFailureAge(
  report: Report | undefined,
  promotionHold: Duration,
): Duration | undefined {
  const ago = report?.sinceFailure;
  return ago !== undefined && ago < promotionHold ? ago : undefined;
}

/**
 * Returns "failed … ago, held for …" if the runner has failed within `promotionHold`, otherwise undefined. Such a
 * runner is chosen only if there is no other.
 */
export function describePromotionHold(report: Report, promotionHold: Duration): string | undefined {
  const ago = recentFailureAge(report, promotionHold);
  if (ago === undefined) return undefined;
  return `failed ${describeDuration(ago)} ago, and is held back for ${describeDuration(promotionHold)}`;
}

/** A runner with the facts that the preferences compare. */
export type Candidate = ReportedEntry & {
  /** The number of other groups of which it is master. */
  readonly roles: number;
  /** The master's services that it lacks. */
  readonly lacks: readonly string[];
  /** Whether its takeover would take longer than the limit. */
  readonly isSlow: boolean;
  /** M18: whether it is the last master, and all hosts have been down since, so only it may have some data. */
  readonly isOnlyCurrent?: boolean;
};

interface Preference {
  readonly name: PreferenceRule;
  /** Why the preferred runner is chosen. */
  readonly reason: (report: Report) => string;
  /** Why another runner ranks below the preferred one. */
  readonly behind: (report: Report) => string;
  /** Positive if `a` is preferred to `b`. */
  readonly compare: (a: Candidate, b: Candidate) => number;
}

/** The rules that compare candidates, the most important first. */
export const PREFERENCES: readonly Preference[] = [
  {
    // If all runners have declined, they are asked again, the one that declined longest ago first.
    name: 'not-declined',
    reason: () => 'none of its services has declined recently',
    behind: ({ sinceDeclined = 0 }) => `it declined ${describeDuration(sinceDeclined)} ago`,
    compare: (a, b) => ageOf(a.report.sinceDeclined) - ageOf(b.report.sinceDeclined),
  },
  {
    name: 'most-data',
    reason: (report) => `it has the most data (${describeData(report)})`,
    behind: (report) => `it has less data (${describeData(report)})`,
    compare: (a, b) => compareData(a.report, b.report),
  },
  {
    name: 'last-master',
    reason: () => 'it was the master when all hosts went down',
    behind: () => 'it was not the master when all hosts went down',
    compare: (a, b) => Number(a.isOnlyCurrent === true) - Number(b.isOnlyCurrent === true),
  },
  {
    name: 'no-failed-check',
    reason: (report) =>
      hasFailedCheck(report) ? 'fewer of its checks have failed' : 'none of its checks has failed',
    behind: (report) => `it has failed checks (${namesOf(failedChecks(report))})`,
    // A check that fails on all hosts must not hide another one.
    compare: (a, b) => failedChecks(b.report).length - failedChecks(a.report).length,
  },
  {
    // After the data: a host with less would first have to fetch the rest from the slow one (D4), or lose it.
    name: 'quick-takeover',
    reason: () => 'it can take over within timing.takeoverLimit',
    behind: () => 'its takeover would take longer than timing.takeoverLimit',
    compare: (a, b) => Number(b.isSlow) - Number(a.isSlow),
  },
  {
    name: 'highest-priority',
    reason: (report) => `it has the highest priority (${report.priority})`,
    behind: (report) => `its priority is ${report.priority}`,
    compare: (a, b) => a.report.priority - b.report.priority,
  },
  {
    // This spreads groups over the hosts. With a single group it never decides.
    name: 'fewest-roles',
    reason: () => 'it is the master of fewer other groups',
    behind: () => 'it is already the master of more groups',
    compare: (a, b) => b.roles - a.roles,
  },
  {
    name: 'longest-uptime',
    reason: (report) => `it has been up the longest (${describeDuration(report.uptime)})`,
    behind: (report) => `it has been up for ${describeDuration(report.uptime)}`,
    compare: (a, b) => a.report.uptime - b.report.uptime,
  },
  {
    name: 'greatest-name',
    reason: () => 'its name sorts last',
    behind: () => 'its name sorts earlier',
    compare: (a, b) => (a.name > b.name ? 1 : -1),
  },
];

/** Returns an age for comparison. An event that never happened counts as the oldest. */
function ageOf(since: Duration | undefined): Duration {
  return since ?? Number.MAX_SAFE_INTEGER;
}

/** Compares the first service whose data differs, in the order in which services start. */
function compareData(a: Report, b: Report): number {
  for (const { name, data = '' } of a.services) {
    const other = b.services.find((service) => service.name === name);
    const difference = compareServiceData(data, other?.data ?? '');
    if (difference !== 0) return difference;
  }
  return 0;
}

function describeData({ services }: Report): string {
  const told = services.filter(({ data }) => data !== undefined);
  return told.map(({ name, data }) => `${name} ${data}`).join(', ') || 'none';
}

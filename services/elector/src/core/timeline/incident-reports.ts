// Keeps the charter's reports of the changes of master. Each is made from its events while they are new, so it stays
// whole when the timeline forgets them.
import type { Decision } from '../facts/charter.ts';
import { type DataReport, type FailoverView, REPORTS_MAX } from '../facts/failover.ts';
import { CHANGE } from '../facts/rule-names.ts';
import { failovers, isChoice, ofGroup } from './failovers.ts';

/** What a new version of the charter adds for one group. */
interface News {
  /** The whole timeline, which ends with the `count` new events. */
  readonly events: readonly Decision[];
  readonly count: number;
  readonly group: string | undefined;
  /** If a master is elected: what that means for the data. */
  readonly data: readonly DataReport[] | undefined;
  /** Returns the services that have failed on a host that continues without them. */
  readonly leftOutOn: (host: string) => readonly string[];
}

function addsToReport(event: Decision): boolean {
  return isChoice(event) || event.rule === CHANGE.promoted || event.rule === CHANGE.leaseLost;
}

/** Adds to a stored report what has happened since. Its beginning stays, since those events may be forgotten by now. */
function continued(stored: FailoverView, seen: FailoverView, news: News): FailoverView {
  const { to = '', promotedAt, gap, margin, lostLease } = seen;
  const isPromotedNow = stored.promotedAt === undefined && promotedAt !== undefined;
  const leftOut = isPromotedNow ? news.leftOutOn(to) : [];
  return {
    ...stored,
    ...(isPromotedNow && { promotedAt, gap }),
    ...(leftOut.length > 0 && { leftOut }),
    ...(lostLease && { margin, lostLease }),
    events: [...new Set([...stored.events, ...seen.events])].slice(-EVENTS_IN_REPORT_MAX),
  };
}

/** A loss that was accepted for a promotion also belongs to the next one, if that promotion has not completed. */
function withAcceptedLosses(data: readonly DataReport[], before: FailoverView | undefined) {
  const open = before?.promotedAt === undefined ? (before?.data ?? []) : [];
  const accepted = open.filter(({ reason }) => reason === 'accept-loss');
  return data.map((one) => accepted.find(({ service }) => service === one.service) ?? one);
}

/** A long wait for a master can have many events. */
export const EVENTS_IN_REPORT_MAX = 32;

/** Returns the reports after the new events, or undefined if those add nothing to them. */
export function reportsAfter(
  stored: readonly FailoverView[],
  news: News,
): readonly FailoverView[] | undefined {
  const { events, count, group, data } = news;
  const fresh = events.slice(events.length - count).filter(addsToReport);
  if (fresh.length === 0) return undefined;
  const reports = new Map(stored.map((report) => [report.epoch, report]));
  for (const seen of failovers(ofGroup(events, group), undefined, events)) {
    const own = fresh.filter(({ number }) => seen.events.includes(number));
    if (seen.to === undefined || own.length === 0) continue;
    const isElected = own.some(isChoice) && data !== undefined && data.length > 0;
    const begun = {
      ...seen,
      promotedAt: undefined,
      gap: undefined,
      ...(group !== undefined && { group }),
      ...(isElected && { data: withAcceptedLosses(data, reports.get(seen.fromEpoch)) }),
    };
    reports.set(seen.epoch, continued(reports.get(seen.epoch) ?? begun, seen, news));
  }
  if (reports.size === 0) return undefined;
  return [...reports.values()].sort((one, other) => one.epoch - other.epoch).slice(-REPORTS_MAX);
}

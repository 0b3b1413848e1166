// Finds out from the timeline since when a reason has applied.
import type { Decision } from '../facts/charter.ts';
import type { Reason, ReasonCode } from '../facts/reason.ts';
import { CHANGE, type EventRule } from '../facts/rule-names.ts';
import { isChoice } from '../timeline/failovers.ts';

/** The events with which a reason of each kind begins, and those that end it. */
const COURSES: Partial<
  Record<ReasonCode, { begins: readonly EventRule[]; ends?: readonly EventRule[] }>
> = {
  maintenance: { begins: ['maintenance'] },
  manual: { begins: ['demote'] },
  stopped: { begins: ['stop', CHANGE.stopped], ends: ['start', CHANGE.standby] },
  'no-master': { begins: ['released', 'counted-out', 'confirmed-down'] },
  'master-unconfirmed': { begins: ['maintenance'] },
  'not-responding': {
    begins: [CHANGE.notHeard],
    ends: [CHANGE.live, CHANGE.standby, CHANGE.master],
  },
  'service-failed': { begins: [CHANGE.failed], ends: [CHANGE.standby] },
  'check-failed': { begins: [CHANGE.checkFailed], ends: [CHANGE.checksPassed] },
  'no-majority': {
    begins: [CHANGE.electorNotHeard, CHANGE.electorProblem],
    ends: [CHANGE.electorHeard, CHANGE.electorWell],
  },
};

/** Returns the reason with the time of the event that began it, if the timeline has that event. */
export function dated(reason: Reason, events: readonly Decision[]): Reason {
  const { code, host } = reason;
  const { begins = [], ends = [] } = COURSES[code] ?? {};
  const isStart = (event: Decision) =>
    code === 'not-promoted' ? isChoice(event) : begins.includes(event.rule);
  const last = events.findLast(
    (event) =>
      (host === undefined || event.subject === '' || event.subject === host) &&
      (isStart(event) || ends.includes(event.rule)),
  );
  return last !== undefined && isStart(last)
    ? { ...reason, since: last.at - (last.silence ?? 0) }
    : reason;
}

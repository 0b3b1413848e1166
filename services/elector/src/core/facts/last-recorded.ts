// Reads from the timeline what it last recorded about each runner and elector. A new leader continues from there, so
// that it records no change twice and misses none that happened between two leaders.

import type { Decision } from './charter.ts';
import { CHANGE, type EventRule } from './rule-names.ts';

/**
 * The changes that record a runner's state. Each has the name of the state, except `promoted`, which makes a master.
 */
const STAGES: readonly EventRule[] = [
  CHANGE.notHeard,
  CHANGE.failed,
  CHANGE.stopped,
  CHANGE.live,
  CHANGE.standby,
  CHANGE.master,
  CHANGE.promoted,
];

function last(
  events: readonly Decision[],
  about: string,
  rules: readonly EventRule[],
): Decision | undefined {
  return events.findLast(
    ({ kind, subject, rule }) => kind === 'change' && subject === about && rules.includes(rule),
  );
}

/** The last event that records a runner's state, and that state. Undefined if the timeline has none. */
export function recordedStage(
  events: readonly Decision[],
  runner: string,
): { readonly stage: EventRule; readonly event: Decision } | undefined {
  const event = last(events, runner, STAGES);
  return event && { stage: event.rule === CHANGE.promoted ? CHANGE.master : event.rule, event };
}

/** Returns what the leader was last recorded to wait for, unless that wait has ended. */
export function recordedWait(events: readonly Decision[]): string | undefined {
  const event = events.findLast(({ rule }) =>
    [CHANGE.waiting, CHANGE.waited, CHANGE.promoted].some((one) => one === rule),
  );
  return event?.rule === CHANGE.waiting ? event.text : undefined;
}

/** Whether the last event about a runner's checks records a failed one. */
export function isCheckFailureRecorded(events: readonly Decision[], runner: string): boolean {
  const event = last(events, runner, [CHANGE.checkFailed, CHANGE.checksPassed]);
  return event?.rule === CHANGE.checkFailed;
}

/** Returns the epoch of the runner's last change event with one of these rules, or 0 if the timeline has none. */
export function recordedEpoch(
  events: readonly Decision[],
  runner: string,
  rules: readonly EventRule[],
): number {
  return last(events, runner, rules)?.epoch ?? 0;
}

/**
 * Whether an elector was last recorded as heard, and its problem. Without a record, it was heard and had no problem.
 */
export function recordedElector(events: readonly Decision[], elector: string) {
  const heard = last(events, elector, [CHANGE.electorHeard, CHANGE.electorNotHeard]);
  const problem = last(events, elector, [CHANGE.electorProblem, CHANGE.electorWell]);
  return {
    heard: heard?.rule !== CHANGE.electorNotHeard,
    problem: problem?.rule === CHANGE.electorProblem ? problem.text : '',
  };
}

/**
 * How many of a runner's reported failures, oldest first, are recorded already: the longest beginning of that list
 * with which the timeline ends.
 */
export function recordedCount(
  events: readonly Decision[],
  runner: string,
  texts: readonly string[],
): number {
  const said = events
    .filter(({ kind, subject }) => kind === 'change' && subject === runner)
    .map(({ text }) => text)
    .filter((text) => texts.includes(text));
  for (let count = Math.min(texts.length, said.length); count > 0; count -= 1) {
    const tail = said.slice(said.length - count);
    if (tail.every((text, index) => text === texts[index])) return count;
  }
  return 0;
}

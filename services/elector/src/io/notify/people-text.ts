// Completes a message for people with what is true when it is sent. Whichever message they read last, it tells them
// whether the services are up, and after a failover whether anything was lost.

import type { Duration } from '@koi/lib/base/time';
import type { Decision } from '../../core/facts/charter.ts';
import type { FailoverView } from '../../core/facts/failover.ts';
import { CHANGE } from '../../core/facts/rule-names.ts';
import type { ClusterView } from '../../core/facts/view.ts';
import { lastTopicEvent, TOPICS } from '../../core/timeline/protection-events.ts';
import { shorten } from '../../core/timeline/timeline-writer.ts';
import { describeData } from '../../core/views/incident-views.ts';
import { outageStateOf, protectionStateOf } from './topic-states.ts';

/** An outage that begins later than this after a promotion is not reported as a part of the failover. */
const FAILOVER_AGE_MAX: Duration = 60_000;

function groupIn(view: ClusterView, name: string | undefined): ClusterView {
  return view.groups?.find((group) => group.name === name) ?? view;
}

/** Returns the whole text of an event that the timeline has cut off, as long as it is still true. */
function uncut({ rule, text }: Decision, group: ClusterView): string {
  const present = rule === CHANGE.down ? outageStateOf(group) : protectionStateOf(group, false);
  return shorten(present.text) === text ? present.text : text;
}

/** Returns the failover that has led to the outage of this event, or undefined if it has another cause. */
function failoverBefore(
  event: Decision,
  { reports = [], decisions }: ClusterView,
): FailoverView | undefined {
  const report = reports.findLast(({ epoch }) => epoch === event.epoch);
  if (report?.from === undefined || report.planned) return undefined;
  const earlier = decisions.filter(({ number }) => number < event.number);
  const hasServed = lastTopicEvent(TOPICS.outage, earlier, event.group)?.epoch === event.epoch;
  const isOld = event.at - (report.promotedAt ?? event.at) > FAILOVER_AGE_MAX;
  return hasServed || isOld ? undefined : report;
}

function sentences(...parts: readonly (string | false | undefined)[]): string {
  return parts.filter(Boolean).join('. ');
}

/** Says in a clause whether the group's services are up. During an outage, it has the cause and the remedy. */
function describePresent(group: ClusterView): string {
  const { state, outage } = outageStateOf(group);
  if (state === 'unknown') return 'maintenance is on';
  return state === 'good' ? `${group.master} is serving` : `the services are DOWN: ${outage}`;
}

/** Returns the message about an event that changes the state of a topic. */
export function topicText(event: Decision, view: ClusterView): string {
  const group = groupIn(view, event.group);
  const text = uncut(event, group);
  if (event.rule !== CHANGE.down) {
    // The messages about the outage follow by themselves, and an all-clear needs no addition.
    const isTold = lastTopicEvent(TOPICS.outage, view.decisions, event.group)?.rule === CHANGE.down;
    const isUp = outageStateOf(group).state === 'good';
    const isNeeded = isUp ? event.rule === CHANGE.unprotected : isTold;
    return sentences(text, isNeeded && `At present, ${describePresent(group)}`);
  }
  const report = failoverBefore(event, view);
  if (report === undefined) return text;
  const { from, to, cause } = report;
  return sentences(
    text,
    `This follows a failover from ${from} to ${to}: ${cause}`,
    describeData(report),
  );
}

/** Returns the message about a failover whose new master has been promoted. `headline` names the hosts. */
export function failoverText(headline: string, report: FailoverView, view: ClusterView): string {
  const group = groupIn(view, report.group);
  const isUp = outageStateOf(group).state === 'good';
  const cause = `Cause: ${report.cause}`;
  // What is said about the data must not be taken for a statement about a later failure.
  if (group.epoch !== report.epoch || group.master === undefined)
    return sentences(
      headline,
      describeData(report),
      cause,
      `That is over, and now ${describePresent(group)}`,
    );
  if (report.resumed && isUp) return headline;
  const joint = isUp ? 'and' : 'but';
  return sentences(`${headline}, ${joint} ${describePresent(group)}`, describeData(report), cause);
}

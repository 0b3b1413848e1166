// The events that say whether a group of services is protected, is up, and has a working archive. They are in the
// timeline, because every leader inherits it. So each knows what people were told last.
import type { Instant } from '@koi/lib/base/time';
import type { CharterBook } from '../choice/replication.ts';
import type { Decision } from '../facts/charter.ts';
import type { ProtectionChange } from '../facts/input.ts';
import { CHANGE, type EventRule } from '../facts/rule-names.ts';
import type { TimelineWriter } from './timeline-writer.ts';

/** The two events of each topic that people hear of. */
export const TOPICS = {
  protection: { good: CHANGE.protected, bad: CHANGE.unprotected },
  outage: { good: CHANGE.up, bad: CHANGE.down },
  archive: { good: CHANGE.archiveWorks, bad: CHANGE.archiveStuck },
  leftovers: { good: CHANGE.nothingLeftBehind, bad: CHANGE.stopFailed },
  files: { good: CHANGE.noFilesAside, bad: CHANGE.filesSetAside },
  watchdog: { good: CHANGE.watchdogWorks, bad: CHANGE.watchdogFailed },
  disks: { good: CHANGE.disksHaveRoom, bad: CHANGE.diskSpaceLow },
  certificates: { good: CHANGE.certificatesLast, bad: CHANGE.certificateExpires },
} as const;

export type Topic = (typeof TOPICS)[keyof typeof TOPICS];

function topicOf(rule: EventRule): Topic | undefined {
  return Object.values(TOPICS).find(({ good, bad }) => rule === good || rule === bad);
}

/** Whether an event is `protected` or `unprotected`: it records whether an automatic failover is possible. */
export function isAboutProtection({ rule }: Decision): boolean {
  return topicOf(rule) === TOPICS.protection;
}

/** Returns a group's last event of a topic, good or bad, or undefined if there is none. */
export function lastTopicEvent(
  topic: Topic,
  events: readonly Decision[],
  group: string | undefined,
) {
  return events.findLast((event) => event.group === group && topicOf(event.rule) === topic);
}

/**
 * Returns an event's rule if it reverses the state of its topic, as `up` does after `down`. Undefined if it repeats the
 * state, has no topic, or is the group's first event about protection.
 */
export function transitionOf(
  event: Decision,
  events: readonly Decision[],
): Topic['good' | 'bad'] | undefined {
  const topic = topicOf(event.rule);
  if (topic === undefined) return undefined;
  const earlier = events.filter(({ number }) => number < event.number);
  const unknown = topic === TOPICS.protection ? event.rule : topic.good;
  if ((lastTopicEvent(topic, earlier, event.group)?.rule ?? unknown) === event.rule)
    return undefined;
  return event.rule === topic.good ? topic.good : topic.bad;
}

/**
 * Commits an event about one of a group's topics to the timeline. Does nothing if the leader cannot
 * commit now, or if `follows` is not the topic's last event, as when another one already waits for its commit.
 */
export function recordProtection(
  { group, rule, text, impact, follows }: ProtectionChange,
  {
    replication,
    timeline,
  }: { readonly replication: CharterBook; readonly timeline: TimelineWriter },
  now: Instant,
): void {
  if (replication.committed === undefined || replication.full) return;
  const topic = topicOf(rule);
  if (
    topic === undefined ||
    (lastTopicEvent(topic, replication.events, group)?.number ?? 0) !== follows
  )
    return;
  timeline.note({ subject: '', rule, text, ...(impact && { impact }) }, now);
  timeline.propose({}, undefined, now);
}

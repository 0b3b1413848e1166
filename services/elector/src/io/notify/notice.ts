// Turns an event of the timeline into a notification.
import { describeDuration } from '@koi/lib/base/time';
import type { Decision } from '../../core/facts/charter.ts';
import { failovers, ofGroup } from '../../core/timeline/failovers.ts';

/** The JSON that is posted, or written to a program's standard input. Chat servers show `text`. */
export interface Notice {
  readonly text: string;
  readonly cluster: string;
  readonly kind: 'decision' | 'failover';
  /** The number of the event. Two notifications with the same number are duplicates. */
  readonly number: number;
  readonly time: string;
  readonly epoch: number;
  readonly subject: string;
  readonly rule: string;
  /** The service group of the event. Absent for services in no group, and for events of the whole cluster. */
  readonly group?: string;
  /** For a failover: the old master, whether an administrator wanted the change, and how long there was no master. */
  readonly from?: string;
  readonly planned?: boolean;
  readonly gapSeconds?: number;
}

/**
 * Turns an event into a notification. Each decision has one, and so has each change of the master when it is complete.
 * Undefined if the event is not reported. `events`: all remembered events.
 */
export function noticeOf(
  event: Decision,
  events: readonly Decision[],
  cluster: string,
): Notice | undefined {
  const { number, at, epoch, subject, rule, text, group } = event;
  const time = new Date(at).toISOString();
  const common = { cluster, number, time, epoch, subject, rule, ...(group && { group }) };
  const scope = group === undefined ? cluster : `${cluster}, group ${group}`;
  if (event.kind === 'decision') return { text: `${scope}: ${text}`, kind: 'decision', ...common };
  const change = failovers(ofGroup(events, group), undefined).find(
    (one) => one.events.at(-1) === number,
  );
  if (change?.promotedAt !== at || change.from === undefined || change.gap === undefined) {
    return undefined;
  }
  const { from, to, planned, gap } = change;
  const what = planned ? 'switchover' : 'failover';
  const sentence = `${what} from ${from} to ${to}: nobody was master for ${describeDuration(gap)}`;
  const details = { from, planned, gapSeconds: gap / 1_000 };
  return { text: `${scope}: ${sentence}`, kind: 'failover', ...common, ...details };
}

// Turns an event of the timeline into a notification.
import { type Duration, describeLowerBound } from '@koi/lib/base/time';
import type { Decision } from '../../core/facts/charter.ts';
import type { ShownReason } from '../../core/facts/reason.ts';
import { CHANGE } from '../../core/facts/rule-names.ts';
import type { ClusterView, Verdict } from '../../core/facts/view.ts';
import { failovers, failoversOf, ofGroup } from '../../core/timeline/failovers.ts';
import { type Topic, transitionOf } from '../../core/timeline/protection-events.ts';
import { wholeVerdictOf } from '../../core/views/verdict.ts';
import { failoverText, topicText } from './people-text.ts';

/** The JSON that is posted, or written to a program's standard input. Chat servers show `text`. */
export interface Notice {
  readonly text: string;
  readonly cluster: string;
  readonly kind: 'decision' | 'failover' | 'no-leader' | 'test' | Topic['good' | 'bad'];
  /** The number of the event. Two notifications with the same number are duplicates. 0: there is no event. */
  readonly number: number;
  readonly time: string;
  readonly epoch: number;
  readonly subject: string;
  readonly rule: string;
  /** The service group of the event. Absent for services in no group, and for events of the whole cluster. */
  readonly group?: string;
  /** For `unprotected`: what that means for the users. */
  readonly impact?: string;
  /** Only for people: the verdict at the moment of sending, and its reasons. */
  readonly verdict?: Verdict['state'];
  readonly reasons?: readonly (Omit<ShownReason, 'since'> & { readonly since?: string })[];
  /** For a failover: the old master, whether an administrator wanted the change, and how long there was no master. */
  readonly from?: string;
  readonly planned?: boolean;
  readonly gapSeconds?: number;
  /** Only if the old master has continued with its suspended primary. */
  readonly resumed?: true;
}

/** A complete change of the master. */
interface MasterChange {
  readonly from: string;
  readonly planned: boolean;
  readonly gap: Duration;
  readonly resumed: boolean;
}

/**
 * Returns an event's notification for the receivers of all decisions. Undefined unless the event is a decision, or
 * completes a change of the master. `events`: all remembered events.
 */
export function noticeOf(
  event: Decision,
  events: readonly Decision[],
  cluster: string,
): Notice | undefined {
  if (event.kind === 'decision') return notice('decision', event.text, event, cluster);
  const change = changeEndedBy(event, events);
  if (change === undefined) return undefined;
  const { from, planned, gap } = change;
  const what = planned ? 'switchover' : 'failover';
  const sentence = `${what} from ${from} to ${event.subject}: nobody was master for ${describeLowerBound(gap)}`;
  const text = change.resumed ? headlineOf(change, event.subject) : sentence;
  return failoverNotice(change, text, event, cluster);
}

/**
 * Returns an event's notification for `notify.people`. Undefined unless the event completes an unplanned failover, or
 * changes the state of the protection, an outage or the archive. `view` returns the present state of the cluster.
 */
export function noticeForPeople(
  event: Decision,
  events: readonly Decision[],
  cluster: string,
  view: () => ClusterView,
): Notice | undefined {
  const turn = transitionOf(event, events);
  if (turn !== undefined) {
    const { impact } = event;
    const present = view();
    const told = notice(turn, topicText(event, present), event, cluster);
    return { ...told, ...(impact && { impact }), ...verdictFields(present) };
  }
  const change = changeEndedBy(event, events);
  if (change === undefined) return undefined;
  const present = view();
  const report = failoversOf(present).find(({ epoch }) => epoch === event.epoch);
  // The stored report still knows of an order that the timeline may have forgotten.
  if ((report ?? change).planned) return undefined;
  const headline = headlineOf(change, event.subject);
  const sentence = report === undefined ? headline : failoverText(headline, report, present);
  return { ...failoverNotice(change, sentence, event, cluster), ...verdictFields(present) };
}

/** The sentence has no time, since the gap leaves out how long nobody has led. */
function headlineOf({ from, resumed }: MasterChange, to: string): string {
  if (resumed)
    return `interruption: ${from} lost its lease, but has now resumed its suspended primary`;
  if (from === to) return `failover: ${from} lost its role and has regained it`;
  return `failover: ${to} has taken over from ${from}`;
}

function verdictFields(view: ClusterView): Pick<Notice, 'verdict' | 'reasons'> {
  const { state, findings } = wholeVerdictOf(view);
  const reasons = findings.map(({ since, ...reason }) => ({
    ...reason,
    ...(since !== undefined && { since: new Date(since).toISOString() }),
  }));
  return { verdict: state, reasons };
}

/**
 * Builds a notification about an event. Its text is the sentence on one line, after the names of the cluster and group.
 */
export function notice(
  kind: Notice['kind'],
  sentence: string,
  event: Pick<Decision, 'number' | 'at' | 'epoch' | 'subject' | 'group'> & {
    readonly rule: string;
  },
  cluster: string,
): Notice {
  const { number, at, epoch, subject, rule, group } = event;
  const time = new Date(at).toISOString();
  const scope = group === undefined ? cluster : `${cluster}, group ${group}`;
  // A second line could be the header of a mail, and no environment variable can hold a NUL.
  const text = `${scope}: ${sentence}`.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ');
  return { text, kind, cluster, number, time, epoch, subject, rule, ...(group && { group }) };
}

function failoverNotice(
  change: MasterChange,
  sentence: string,
  event: Decision,
  cluster: string,
): Notice {
  const { from, planned, gap, resumed } = change;
  return {
    ...notice('failover', sentence, event, cluster),
    from,
    planned,
    gapSeconds: gap / 1_000,
    ...(resumed && { resumed }),
  };
}

/** Returns the change of the master that this event completes, or undefined if there is none. */
function changeEndedBy(
  { rule, number, at, group }: Decision,
  events: readonly Decision[],
): MasterChange | undefined {
  if (rule !== CHANGE.promoted) return undefined;
  const change = failovers(ofGroup(events, group), undefined, events).find(
    (one) => one.promotedAt === at && one.events.includes(number),
  );
  if (change?.from === undefined || change.gap === undefined) return undefined;
  const { from, planned, gap, resumed = false } = change;
  return { from, planned, gap, resumed };
}

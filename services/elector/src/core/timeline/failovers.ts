// Reconstructs failovers and switchovers from the timeline: when each was detected, who was chosen, when the old master
// was down and when the new one was promoted. It needs only the events, even if several leaders wrote them and the
// oldest ones are forgotten.

import type { WallTime } from '@koi/lib/base/time';
import type { Decision } from '../facts/charter.ts';
import type { FailoverView } from '../facts/failover.ts';
import { CHANGE, CHOICE_RULES, type EventRule, GIVING_UP_RULES } from '../facts/rule-names.ts';
import type { ClusterView } from '../facts/view.ts';

/** Events that end a master's epoch without choosing the next master. */
const ENDINGS: readonly EventRule[] = ['released', 'counted-out', 'confirmed-down', CHANGE.demoted];

/** Decisions that begin a switchover. They are about the master, or about its successor. */
const ORDERS: Readonly<Record<'toLeave' | 'toTakeOver', readonly EventRule[]>> = {
  toLeave: ['stop', 'full-disk'],
  toTakeOver: ['promote', 'switchback'],
};

/** Changes that show that a master is lost. */
const LOSSES: readonly EventRule[] = [CHANGE.notHeard, CHANGE.failed, CHANGE.stopped];

/** The states of a master that has stopped serving clients in a planned change. */
const LEAVINGS: readonly EventRule[] = [CHANGE.standby, CHANGE.live, CHANGE.stopped];

/** Events that belong to a current failover, whatever their subject. */
const COMPANIONS: readonly EventRule[] = [
  'leader',
  ...GIVING_UP_RULES,
  'maintenance',
  'recover',
  'start',
  'elect',
  CHANGE.waiting,
  CHANGE.waited,
  CHANGE.maintenanceAcknowledged,
];

/** A failover while it is being reconstructed. */
type Draft = {
  -readonly [Key in keyof Omit<FailoverView, 'gap' | 'events'>]: FailoverView[Key];
} & {
  readonly events: number[];
  /** M15: when the master of a switchover has ended its preparation, and stopped serving clients. */
  leftAt?: WallTime;
  /** The last sign of life of a master that has fallen silent. */
  heardAt?: WallTime;
};

/** The failovers of all groups of services, the oldest first: the stored reports, and what only the timeline shows. */
export function failoversOf(
  view: Pick<ClusterView, 'decisions' | 'reports' | 'master' | 'groups'>,
): FailoverView[] {
  const { decisions, reports = [], master, groups = [] } = view;
  const own = failovers(ofGroup(decisions, undefined), master, decisions);
  const others = groups.flatMap(({ name: group, master: holder }) =>
    failovers(ofGroup(decisions, group), holder, decisions).map((found) => ({ ...found, group })),
  );
  const stored = new Set(reports.map(({ epoch }) => epoch));
  const unstored = [...own, ...others].filter(({ epoch }) => !stored.has(epoch));
  return [...reports, ...unstored].sort((a, b) => a.detectedAt - b.detectedAt);
}

/** The events of one group. Without a group: those of the cluster, and of services in no group. */
export function ofGroup(events: readonly Decision[], group: string | undefined): Decision[] {
  return events.filter((event) => event.group === group);
}

/**
 * Reconstructs the failovers and switchovers of one group from its events, the oldest first. `master` is the one after
 * the last event. `timeline` also has the events of the other groups.
 */
export function failovers(
  events: readonly Decision[],
  master: string | undefined,
  timeline = events,
): FailoverView[] {
  const found: Draft[] = [];
  /** The failover for which no new master is chosen yet. */
  let open: Draft | undefined;
  // If even the last choice is forgotten, the events are about the current master.
  const isForgotten = !events.some(isChoice);
  let holder = isForgotten ? master : undefined;
  let epoch = isForgotten ? (events[0]?.epoch ?? 0) : 0;

  function read(event: Decision): void {
    const { subject, rule } = event;
    const isHolder = subject === holder;
    const isOrder = (isHolder ? ORDERS.toLeave : ORDERS.toTakeOver).includes(rule);
    if (isChoice(event)) {
      choose(event);
    } else if (rule === CHANGE.promoted) {
      complete(event);
    } else if (rule === CHANGE.leaseLost) {
      addMargin(event);
    } else if (ENDINGS.includes(rule)) {
      // If the choice of a master is forgotten, the end of its epoch shows who it was.
      if (holder === undefined) {
        holder = subject;
        epoch = event.epoch;
      }
      if (subject === holder) begin(event, false).demotedAt ??= event.at;
    } else if ((isOrder || rule === 'demote') && (holder ?? open) !== undefined) {
      begin(event, true);
    } else if (callsOff(event)) {
      dropOpen();
    } else if (open?.planned && isHolder && LEAVINGS.includes(rule)) {
      if (open.demotedAt === undefined) open.leftAt ??= event.at;
    } else if (open !== undefined && COMPANIONS.includes(rule)) {
      open.events.push(event.number);
    } else if (isHolder ? LOSSES.includes(rule) : rule === CHANGE.waiting && holder === undefined) {
      // A master reports that it is stopped when its host shuts down in order.
      const draft = begin(event, rule === CHANGE.stopped);
      if (event.silence !== undefined) draft.heardAt ??= event.at - event.silence;
    }
  }

  /** Records the promotion that completes a failover. */
  function complete(event: Decision): void {
    // The master may have been silent between its choice and its promotion.
    if (callsOff(event)) dropOpen();
    const draft = found.findLast((one) => one.epoch === event.epoch && one.to === event.subject);
    if (draft === undefined || draft.promotedAt !== undefined) return;
    draft.events.push(event.number);
    draft.promotedAt = event.at;
  }

  function dropOpen(): void {
    if (open !== undefined) found.pop();
    open = undefined;
  }

  /** Adds an event to the failover that is under way. If there is none, it begins with this event. */
  function begin(event: Decision, planned: boolean): Draft {
    if (open === undefined) {
      open = {
        epoch: 0,
        fromEpoch: holder === undefined ? 0 : epoch,
        from: holder,
        to: undefined,
        planned,
        detectedAt: event.at,
        demotedAt: undefined,
        decidedAt: undefined,
        promotedAt: undefined,
        margin: '',
        cause: event.text,
        events: [],
      };
      found.push(open);
    }
    open.events.push(event.number);
    return open;
  }

  /** Whether the master stays: it is heard again in time, or the administrator's order is void. */
  function callsOff({ subject, rule }: Decision): boolean {
    if (open === undefined || open.demotedAt !== undefined) return false;
    const [first] = open.events;
    const isOrdered =
      open.planned && events.some(({ number, kind }) => number === first && kind === 'decision');
    if (!isOrdered)
      return subject === holder && (rule === CHANGE.master || rule === CHANGE.promoted);
    const isVoid = GIVING_UP_RULES.includes(rule) || rule === 'elect';
    return isVoid || (subject === holder && (rule === 'start' || rule === 'promote'));
  }

  function choose(event: Decision): void {
    const draft = begin(event, event.rule === 'target' || event.rule === 'stayed');
    draft.epoch = event.epoch;
    draft.to = event.subject;
    draft.decidedAt = event.at;
    if (event.rule === 'resumed') draft.resumed = true;
    // The old master is known to be down before another one is chosen.
    if (draft.from !== undefined) draft.demotedAt ??= event.at;
    holder = event.subject;
    epoch = event.epoch;
    open = undefined;
  }

  /**
   * Adds the margin of a lost lease to its failover. A master reports it when it is heard again, usually long after the
   * next one was promoted.
   */
  function addMargin(event: Decision): void {
    const { lostLease } = event;
    if (lostLease === undefined) return;
    const isOf = (master: string | undefined, itsEpoch: number) =>
      master === event.subject && (lostLease.epoch === 0 || lostLease.epoch === itsEpoch);
    let draft = found.findLast(({ from, fromEpoch }) => isOf(from, fromEpoch));
    if (draft !== undefined) draft.events.push(event.number);
    else if (isOf(holder, epoch)) draft = begin(event, false);
    if (draft === undefined) return;
    // After an outage of the whole network no leader has missed the master.
    if (event.silence !== undefined && draft.promotedAt === undefined)
      draft.heardAt ??= event.at - event.silence;
    draft.margin = lostLease.summary;
    draft.lostLease = lostLease;
  }

  /**
   * Drops the open failover and the master. After a forgotten choice it is unknown who was master, and how the failover
   * before it ended.
   */
  function loseTrack(): void {
    dropOpen();
    holder = undefined;
  }

  for (const [index, event] of events.entries()) {
    const before = events[index - 1];
    const isTracking = before !== undefined && holder !== undefined && !isForgotten;
    if (isTracking && skipsEpoch(epoch, event, timeline) && hasGap(before, event, timeline))
      loseTrack();
    read(event);
  }
  return found.map(({ leftAt, heardAt, ...draft }) => {
    const { detectedAt, demotedAt = detectedAt, promotedAt } = draft;
    // In maintenance a silent master needs no lease, and may have served all the time.
    const maintainedAt =
      timeline.findLast(({ rule, at }) => rule === 'maintenance' && at <= demotedAt)?.at ??
      -Infinity;
    const began = Math.max(maintainedAt, Math.min(leftAt ?? heardAt ?? detectedAt, demotedAt));
    const gap = promotedAt === undefined ? undefined : Math.max(0, promotedAt - began);
    const numbers = draft.events.sort((a, b) => a - b);
    // M20: it runs like a switchover, but nobody has planned it, and people have to hear of it.
    const isEscape = events.some(
      ({ number, rule }) => number === numbers[0] && rule === 'full-disk',
    );
    return { ...draft, planned: draft.planned && !isEscape, gap, events: numbers };
  });
}

/** Whether an epoch after this one has started before the event, and the timeline does not have its choice. */
function skipsEpoch(epoch: number, event: Decision, timeline: readonly Decision[]): boolean {
  if (!isChoice(event)) return event.epoch > epoch;
  const between = timeline.filter(
    (one) => isChoice(one) && one.epoch > epoch && one.epoch < event.epoch,
  );
  return between.length < event.epoch - epoch - 1;
}

/** Whether the timeline has forgotten an event between these two. */
function hasGap(first: Decision, last: Decision, timeline: readonly Decision[]): boolean {
  const between = timeline.filter(({ number }) => number > first.number && number < last.number);
  return between.length < last.number - first.number - 1;
}

/** Whether an event is the decision that starts an epoch. */
export function isChoice(event: Decision): boolean {
  return event.kind === 'decision' && CHOICE_RULES.has(event.rule);
}

/** Why the last switchover was given up. Undefined if it was not, or another one or an election has followed. */
export function abandonedSwitchoverReason(events: readonly Decision[]): string | undefined {
  const isGivingUp = ({ rule }: Decision) => GIVING_UP_RULES.includes(rule);
  const isElection = (one: Decision) => isChoice(one) && one.rule !== 'stayed';
  const last = events.findLast(
    (one) => isGivingUp(one) || isElection(one) || one.rule === 'promote',
  );
  return last !== undefined && isGivingUp(last) ? last.text : undefined;
}

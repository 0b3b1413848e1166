// Writes the timeline of one leader. Each new version of the charter includes the changes seen since the last one. If
// there is no decision for a while, the changes get a version of their own. Decisions never wait for them. The number
// and the length of events are limited: events of a kind make room for new ones of that kind (repeated-events.ts).
import { type Duration, type Instant, NEVER, type WallTime } from '@koi/lib/base/time';
import { isLeftBehind } from '@koi/lib/protocol/report';
import type { AssumedLease } from '../choice/assumed-lease.ts';
import type { PublicRoles } from '../choice/public-role.ts';
import type { CharterBook } from '../choice/replication.ts';
import type { Roster } from '../choice/roster.ts';
import {
  CHANGES_MAX,
  type Charter,
  DECISION_BYTES_MAX,
  DECISIONS_MAX,
  type Decision,
  type EventKind,
  type Rejection,
  WITH_REJECTIONS_BYTES_MAX,
} from '../facts/charter.ts';
import type { Outputs } from '../facts/effect.ts';
import type { DataReport } from '../facts/failover.ts';
import type { ElectorOptions } from '../facts/options.ts';
import { CHANGE } from '../facts/rule-names.ts';
import type { ElectorView } from '../facts/view.ts';
import type { Peers } from '../leadership/peers.ts';
import { reportsAfter } from './incident-reports.ts';
import { eventsToDrop } from './repeated-events.ts';

/** How long a change waits for another commit before it gets its own. */
export const FLUSH_AFTER: Duration = 5_000;

/** These changes do not wait: administrators watch for them, and no decision is due that they could join. */
const AWAITED: readonly EventNote['rule'][] = [CHANGE.promoted, CHANGE.serviceRestarted];

/** If a decision is due within this time, changes wait for it. */
export const DECISION_WAIT_MAX: Duration = 1_000;

/** The shared objects of a leader for one group of services. */
export interface MastershipDependencies {
  readonly options: ElectorOptions;
  readonly outputs: Outputs;
  readonly roster: Roster;
  readonly publicRoles: PublicRoles;
  readonly peers: Peers;
  readonly replication: CharterBook;
  /** The group of services. Absent for the services in no group. */
  readonly group?: string;
  readonly assumedLease: AssumedLease;
  /** P7: when this leader's lease ends unless more is granted. */
  readonly leaseEnd: () => Instant;
  /** How far the wall clock is ahead of our own. */
  readonly wallOffset: () => WallTime;
  readonly startedAt: Instant;
  readonly electors: (now: Instant) => readonly ElectorView[];
  /** Commits changes of the charter, with their reasons for the timeline. */
  readonly timeline: TimelineWriter;
}

export class TimelineWriter {
  readonly #dependencies: Omit<MastershipDependencies, 'timeline'>;
  /** The changes that were seen since the last version. */
  waiting: readonly FreshEvent[] = [];
  /** When the oldest waiting change gets a version of its own. */
  deadline: Instant = NEVER;
  /** Whether a version that contains only changes waits for its commit. */
  #underWay = false;

  constructor(dependencies: Omit<MastershipDependencies, 'timeline'>) {
    this.#dependencies = dependencies;
  }

  #eventOf(kind: EventKind, note: EventNote, now: Instant, change: Partial<Charter> = {}) {
    const { replication, wallOffset, group } = this.#dependencies;
    const { epoch = replication.draft.epoch } = change;
    const context = { kind, term: replication.term, epoch, at: wallOffset() + now };
    return eventOf(note, group === undefined ? context : { ...context, group });
  }

  /** Keeps a change until the next version is written. */
  note(note: EventNote, now: Instant): void {
    this.waiting = [...this.waiting, this.#eventOf('change', note, now)];
    const flushDelay = AWAITED.includes(note.rule) ? 0 : FLUSH_AFTER;
    this.deadline = Math.min(this.deadline, now + flushDelay);
  }

  /** Commits a change of the charter, with the decision that caused it, if there is one. */
  propose(
    change: Partial<Charter>,
    decision: DecisionNote | undefined,
    now: Instant,
    onCommit?: (charter: Charter, now: Instant) => void,
  ): void {
    const { replication, outputs } = this.#dependencies;
    const decided = (decision === undefined ? [] : [decision]).map(({ data: _, ...note }) =>
      this.#eventOf('decision', note, now, change),
    );
    const fresh = [...this.waiting, ...decided];
    this.waiting = [];
    this.deadline = NEVER;
    replication.propose(
      { ...change, ...this.#history(fresh, decision?.data) },
      now,
      (charter, then) => {
        if (fresh.length > 0) outputs.markChanged();
        onCommit?.(charter, then);
      },
    );
  }

  /** Returns the parts of the charter that change with these events. */
  #history(fresh: readonly FreshEvent[], data: DecisionNote['data']): Partial<Charter> {
    if (fresh.length === 0) return {};
    const { replication, roster, group } = this.#dependencies;
    const events = withEvents({ decisions: replication.events }, fresh);
    const leftOutOn = (host: string) =>
      (roster.get(host)?.report?.services ?? []).filter(isLeftBehind).map(({ name }) => name);
    const news = { events, count: fresh.length, group, data, leftOutOn };
    const reports = reportsAfter(replication.draft.reports ?? [], news);
    return { decisions: events, ...(reports && { reports }) };
  }

  /** Writes changes that have waited long enough, unless a decision is due soon. */
  flush(decisionAt: Instant, now: Instant): void {
    if (now < this.deadline || this.#underWay || this.#dependencies.replication.full) return;
    if (decisionAt > now && decisionAt <= now + DECISION_WAIT_MAX) return;
    this.#underWay = true;
    this.propose({}, undefined, now, () => {
      this.#underWay = false;
    });
  }
}

/** The content of an event: its subject, its rule and its text. */
export type EventNote = Pick<Decision, 'subject' | 'rule' | 'text'> &
  Partial<
    Pick<Decision, 'rejected' | 'choiceReason' | 'lostLease' | 'service' | 'silence' | 'impact'>
  >;

/** A decision. If it elects a master, `data` goes into the report of that change. */
export type DecisionNote = EventNote & { readonly data?: readonly DataReport[] };

/** When the event happened, and under which leader. */
export type EventContext = Pick<Decision, 'kind' | 'term' | 'epoch' | 'at' | 'group'>;

/** An event that has no number yet. */
export type FreshEvent = Omit<Decision, 'number'>;

/** Builds a timeline event, still without its number. Its texts and rejections are cut to the size limit. */
export function eventOf(note: EventNote, context: EventContext): FreshEvent {
  const text = shorten(note.text);
  const rejected = fitting(note.rejected ?? [], WITH_REJECTIONS_BYTES_MAX - bytesOf(text));
  const { choiceReason, lostLease } = note;
  return {
    ...context,
    ...note,
    text,
    rejected,
    ...(choiceReason !== undefined && { choiceReason: shorten(choiceReason) }),
    ...(lostLease && { lostLease: { ...lostLease, summary: shorten(lostLease.summary) } }),
  };
}

/**
 * Returns a charter's timeline with the new events numbered and appended. Beyond the limit for each kind of event,
 * repeated and old ones are dropped.
 */
export function withEvents(
  charter: Pick<Charter, 'decisions'>,
  fresh: readonly FreshEvent[],
): readonly Decision[] {
  const last = charter.decisions.at(-1)?.number ?? 0;
  const added = fresh.map((event, index) => ({ number: last + index + 1, ...event }));
  const events = [...charter.decisions, ...added];
  const ofKind = (wanted: EventKind) => events.filter(({ kind }) => kind === wanted);
  const surplus = new Set([
    ...eventsToDrop(ofKind('decision'), DECISIONS_MAX),
    ...eventsToDrop(ofKind('change'), CHANGES_MAX),
  ]);
  return events.filter((event) => !surplus.has(event));
}

/** The rejections for which there is room. If some are left out, the last one says how many. */
function fitting(all: readonly Rejection[], room: number): readonly Rejection[] {
  for (let left = 0; left <= all.length; left += 1) {
    const rest: Rejection = { runner: '', rule: '', reason: `and ${left} more` };
    const some = left === 0 ? all : [...all.slice(0, all.length - left), rest];
    const texts = some.map(({ runner, rule, reason }) => runner + rule + reason);
    if (bytesOf(texts.join('')) <= room) return some;
  }
  return [];
}

/** Shortens a text to `DECISION_BYTES_MAX` bytes of UTF-8, without cutting a character in two. */
export function shorten(text: string): string {
  const characters = [...text.slice(0, DECISION_BYTES_MAX)];
  while (bytesOf(characters.join('')) > DECISION_BYTES_MAX) characters.pop();
  return characters.join('');
}

/** The length in UTF-8. A core has no `TextEncoder`, but `encodeURIComponent` writes each byte apart. */
function bytesOf(text: string): number {
  return encodeURIComponent(text.toWellFormed()).replaceAll(/%../g, '.').length;
}

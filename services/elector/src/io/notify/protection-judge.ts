// Decides when a trouble, or its end, has lasted long enough for people to hear of it. It has no clock and no I/O.
// Every elector counts, so a new leader does not begin at zero.

import type { Duration } from '@koi/lib/base/time';
import { isComplete } from '@koi/lib/protocol/report';
import { containedOutages } from '../../core/choice/failed-checks.ts';
import { CHANGES_MAX, type Decision } from '../../core/facts/charter.ts';
import type { ProtectionChange } from '../../core/facts/input.ts';
import { CHANGE } from '../../core/facts/rule-names.ts';
import type { ClusterView } from '../../core/facts/view.ts';
import { ofGroup } from '../../core/timeline/failovers.ts';
import {
  isAboutProtection,
  lastTopicEvent,
  TOPICS,
  type Topic,
  transitionOf,
} from '../../core/timeline/protection-events.ts';
import { diskStateOf } from './disk-topic.ts';
import { asideStateOf } from './files-topic.ts';
import { leftoverStateOf } from './leftover-topic.ts';
import { PlannedWork } from './planned-work.ts';
import {
  archiveStateOf,
  outageStateOf,
  protectionStateOf,
  type TopicState,
} from './topic-states.ts';
import { watchdogStateOf } from './watchdog-topic.ts';

/** Planned work is no news, unless somebody has forgotten to end it. */
const PLANNED_MAX: Duration = 15 * 60_000;

/** How long a new master may take to serve after a failover, before people hear of the outage. */
const TAKEOVER_MAX: Duration = 4_000;

/** After so many later changes the last event is repeated, before the timeline forgets it. */
const REPEAT_AFTER = CHANGES_MAX - 50;

/** Adds up the time in each state. Only a calm period starts the count again, so a flapping cluster is reported. */
class Tally {
  #good: Duration = 0;
  #bad: Duration = 0;
  #badSinceGood: Duration = 0;
  #notGood: Duration = 0;
  #ending: Duration = 0;

  /**
   * Returns the state that has lasted long enough, if any. `isEnding`: a message might arrive too late. `isExpected`:
   * the present trouble is no relapse, so earlier trouble does not add to it.
   */
  add(
    state: TopicState['state'],
    elapsed: Duration,
    after: Duration,
    { isEnding = false, isExpected = false } = {},
  ): 'good' | 'bad' | undefined {
    this.#good = state === 'good' ? this.#good + elapsed : 0;
    if (state === 'good') this.#badSinceGood = 0;
    if (this.#good > after) {
      this.#bad = 0;
      this.#notGood = 0;
      this.#ending = 0;
      return 'good';
    }
    if (state === 'good' || state === 'unknown') return undefined;
    this.#notGood += elapsed;
    if (state === 'bad') {
      this.#bad += elapsed;
      this.#badSinceGood += elapsed;
    }
    if (state === 'bad' && isExpected && this.#badSinceGood <= after) return undefined;
    if (isEnding && this.#bad > after) this.#ending += elapsed;
    if (isEnding && this.#bad > after && this.#ending <= after) return undefined;
    const isLong = state === 'bad' && this.#bad > after;
    return isLong || this.#notGood > Math.max(after, PLANNED_MAX) ? 'bad' : undefined;
  }

  interrupt(): void {
    this.#good = 0;
  }
}

export interface ProtectionVerdict {
  /** The events that a leader records. */
  readonly changes: readonly ProtectionChange[];
  /** Nobody has led for long, and this elector has the highest rank among those that it hears. */
  readonly isLeaderless: boolean;
  /** Every group that was ever protected has been so for long enough. */
  readonly isCalm: boolean;
}

export class ProtectionJudge {
  readonly #name: string;
  readonly #leadership = new Tally();
  /** By topic and group. */
  readonly #tallies = new Map<string, Tally>();
  /** By group. */
  readonly #work = new Map<string | undefined, PlannedWork>();
  /** By group: the last epoch that was seen, and for how long its master has not served. Undefined once it has. */
  readonly #takeovers = new Map<
    string | undefined,
    { epoch: number; idle: Duration | undefined }
  >();

  constructor(name: string) {
    this.#name = name;
  }

  /**
   * Counts one sample of the cluster, and returns what has lasted long enough to be reported. `elapsed`: the time for
   * which this view counts. `after`: how long a state must last. `expiries`: a sentence for each certificate that
   * has to be renewed soon.
   */
  sample(
    view: ClusterView,
    elapsed: Duration,
    after: Duration,
    expiries: readonly string[] = [],
  ): ProtectionVerdict {
    const { leader, electors, maintenance, decisions } = view;
    const speaks = leader === undefined && electors.find(({ heard }) => heard)?.name === this.#name;
    const loss = maintenance ? 'planned' : 'bad';
    const leadership = this.#leadership.add(speaks ? loss : 'good', elapsed, after);
    if (leader === undefined) {
      for (const tally of this.#tallies.values()) tally.interrupt();
      const isLeaderless = leadership === 'bad' && decisions.some(isAboutProtection);
      return { changes: [], isLeaderless, isCalm: false };
    }
    const topics = [{ ...view, name: undefined }, ...(view.groups ?? [])].flatMap((group) => {
      const isNew = lastTopicEvent(TOPICS.protection, decisions, group.name) === undefined;
      const standings: [Topic, TopicState][] = [
        [TOPICS.protection, protectionStateOf(group, isNew)],
      ];
      // A cluster that is still being set up has no outage.
      if (!isNew) standings.push([TOPICS.outage, outageStateOf(group)]);
      standings.push([TOPICS.archive, archiveStateOf(group)], [TOPICS.files, asideStateOf(group)]);
      standings.push(
        [TOPICS.leftovers, leftoverStateOf(group)],
        [TOPICS.disks, diskStateOf(group)],
      );
      // All groups of a host share its watchdog and its certificate.
      if (group.name === undefined)
        standings.push(
          [TOPICS.watchdog, watchdogStateOf(group)],
          [TOPICS.certificates, expiryStateOf(expiries)],
        );
      const work = this.#work.getOrInsertComputed(group.name, () => new PlannedWork());
      const isAtWork = work.sample(group, ofGroup(decisions, group.name), elapsed, after);
      return standings.map(([topic, { state, text, impact }]) => {
        const isEnding = topic === TOPICS.outage && isPromoting(group);
        const isExpected = topic === TOPICS.outage && (isAtWork || isSwitching(group));
        // Clients notice an outage, whatever work has led to it.
        const isExplained = state === 'bad' && isAtWork && topic === TOPICS.protection;
        const judged = isExplained ? 'planned' : state;
        const tallied = this.#tallyOf(topic, group.name).add(judged, elapsed, after, {
          isEnding,
          isExpected,
        });
        const isOverdue = topic === TOPICS.outage && this.#isTakeoverOverdue(group, state, elapsed);
        const lasting = isOverdue ? 'bad' : tallied;
        return {
          group: group.name,
          topic,
          text,
          impact,
          lasting,
          last: lastTopicEvent(topic, decisions, group.name),
        };
      });
    });
    const changes = topics.flatMap((one) => {
      const change = changeOf(one) ?? repetitionOf(one, decisions);
      return change === undefined
        ? []
        : { ...change, group: one.group, follows: one.last?.number ?? 0 };
    });
    const isCalm = topics
      .filter(({ topic }) => topic === TOPICS.protection)
      .every(({ last, lasting }) => last === undefined || lasting === 'good');
    // The end of an outage comes before the return of the protection, and its start after the loss.
    const rank = ({ rule }: Wording) => Number(rule === CHANGE.down) - Number(rule === CHANGE.up);
    const ordered = changes.toSorted((one, other) => rank(one) - rank(other));
    return { changes: leader === this.#name ? ordered : [], isLeaderless: false, isCalm };
  }

  /**
   * Whether a failover has elected a master that does not serve yet, and people should hear of that now: it has taken
   * some seconds, or the promotion has ended without success.
   */
  #isTakeoverOverdue(
    { name, epoch, reports = [] }: ClusterView & { readonly name: string | undefined },
    state: TopicState['state'],
    elapsed: Duration,
  ): boolean {
    const known = this.#takeovers.get(name);
    const before = known?.epoch === epoch ? known.idle : 0;
    const idle = state === 'good' || before === undefined ? undefined : before + elapsed;
    this.#takeovers.set(name, { epoch, idle });
    const report = reports.findLast((one) => one.epoch === epoch);
    if (idle === undefined || state !== 'bad' || report?.from === undefined || report.planned)
      return false;
    return idle > TAKEOVER_MAX || report.promotedAt !== undefined;
  }

  #tallyOf({ good }: Topic, group = ''): Tally {
    return this.#tallies.getOrInsertComputed(`${good} ${group}`, () => new Tally());
  }
}

function expiryStateOf(expiries: readonly string[]): TopicState {
  return expiries.length > 0
    ? { state: 'bad', text: expiries.join('; ') }
    : { state: 'good', text: 'no connected host or user has a certificate that expires soon' };
}

/** Whether the master is heard, and has not brought up all its services yet. */
function isPromoting({ runners, master }: ClusterView): boolean {
  const { state, report } = runners.find(({ name }) => name === master) ?? {};
  if (report === undefined || containedOutages(report).length > 0) return false;
  return state === 'standby' || (state === 'master' && !isComplete(report.services));
}

/** Whether an administrator has ordered another master. */
function isSwitching({ master, target }: ClusterView): boolean {
  return target !== undefined && target !== master;
}

type Wording = Pick<ProtectionChange, 'rule' | 'text' | 'impact'>;

interface Judged {
  readonly topic: Topic;
  readonly text: string;
  readonly impact: TopicState['impact'];
  readonly lasting: 'good' | 'bad' | undefined;
  readonly last: Decision | undefined;
}

/**
 * Returns the event to record if the lasting state differs from the recorded one. Without an event a group counts as
 * unprotected, and as good in all other topics.
 */
function changeOf({ topic, text, impact, lasting, last }: Judged): Wording | undefined {
  const known = last?.rule ?? (topic === TOPICS.protection ? topic.bad : topic.good);
  return lasting === undefined || topic[lasting] === known
    ? undefined
    : { rule: topic[lasting], text, ...(impact && { impact }) };
}

const STILL = {
  [CHANGE.protected]: 'still protected',
  [CHANGE.unprotected]: 'still not protected',
  [CHANGE.down]: 'still down',
  [CHANGE.archiveStuck]: 'backups are still missing data',
  [CHANGE.filesSetAside]: 'files are still set aside',
  [CHANGE.noFilesAside]: undefined,
  [CHANGE.stopFailed]: 'a service may still be active on a host that could not stop it',
  [CHANGE.nothingLeftBehind]: undefined,
  [CHANGE.watchdogFailed]: 'a watchdog is still not working',
  [CHANGE.watchdogWorks]: undefined,
  [CHANGE.diskSpaceLow]: 'a disk is still low on space',
  [CHANGE.disksHaveRoom]: undefined,
  [CHANGE.certificateExpires]: 'a certificate still has to be renewed',
  [CHANGE.certificatesLast]: undefined,
  [CHANGE.up]: undefined,
  [CHANGE.archiveWorks]: undefined,
};

/** Returns an event that repeats a topic's state, if the timeline would soon forget the last one. */
function repetitionOf({ topic, last }: Judged, events: readonly Decision[]): Wording | undefined {
  if (last === undefined) return undefined;
  const later = events.filter(({ kind, number }) => kind === 'change' && number > last.number);
  const rule = last.rule === topic.good ? topic.good : topic.bad;
  const text = STILL[rule];
  return later.length < REPEAT_AFTER || text === undefined ? undefined : { rule, text };
}

/**
 * Whether the leader will send "protected again" itself, or has done so: a group is recorded as unprotected, or its
 * protection has changed after the event number `since`.
 */
export function leaderReportsReturn(
  { decisions, groups = [] }: ClusterView,
  since: number,
): boolean {
  const names = [undefined, ...groups.map(({ name }) => name)];
  return (
    names.some(
      (group) => lastTopicEvent(TOPICS.protection, decisions, group)?.rule === CHANGE.unprotected,
    ) ||
    decisions.some(
      (event) =>
        event.number > since &&
        isAboutProtection(event) &&
        transitionOf(event, decisions) !== undefined,
    )
  );
}

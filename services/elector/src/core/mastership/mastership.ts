// Decides who is master: one leader's work for one group of services. It renews the master's lease, replaces the master
// only after it was released or counted out, and chooses the next one by the table in `rules.ts` (M1 to M8).

import { type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { AssumedLease } from '../choice/assumed-lease.ts';
import { describeChoice, signed } from '../choice/choice-text.ts';
import { rejectionOf } from '../choice/eligibility.ts';
import {
  awaitedTarget,
  type Circumstances,
  describeLostHolder,
  describeUnconfirmed,
  nobodyElectable,
  obstacle,
  targetAwaitedUntil,
} from '../choice/obstacle.ts';
import type { CharterBook } from '../choice/replication.ts';
import type { Roster, RosterEntry } from '../choice/roster.ts';
import type { Situation } from '../choice/rule-input.ts';
import type { Chosen } from '../choice/rules.ts';
import { choose } from '../choice/rules.ts';
import {
  acceptedLoss,
  awaitedSeals,
  setsAfterElection,
  setsAfterRelease,
} from '../choice/sealed-data.ts';
import { type Charter, newestEpoch } from '../facts/charter.ts';
import { CHANGE, type EndingRule } from '../facts/rule-names.ts';
import type { Waiting } from '../facts/view.ts';
import { ChangeWatch } from '../timeline/change-watch.ts';
import type {
  EventNote,
  MastershipDependencies,
  TimelineWriter,
} from '../timeline/timeline-writer.ts';
import { Assignments, mayHold } from './assignments.ts';
import { BulletinPublisher } from './bulletin-publisher.ts';
import { forgetAt, reviewRunners } from './known-runners.ts';
import { ReplicatedData } from './replicated-data.ts';

/** The work of one leader for one group of services, from C2's commit to the end of its leadership. */
export class Mastership {
  readonly replication: CharterBook;
  /** Commits changes of the charter, with their reasons for the timeline. */
  readonly timeline: TimelineWriter;
  private readonly watch: ChangeWatch;
  private readonly dependencies: MastershipDependencies;
  private readonly assumedLease: AssumedLease;
  private readonly roster: Roster;
  private readonly orders: Assignments;
  private readonly publisher: BulletinPublisher;
  private readonly data: ReplicatedData;
  /** Whether the charter that this leader inherited knew runners. A first start waits for them. */
  private readonly knewRunners: boolean;
  /** The number of decisions about the master that wait for their commit. Meanwhile nothing else is decided. */
  private deciding = 0;
  /** Masters that were released or counted out. Their own reports can no longer block an election. */
  private readonly gone = new Set<string>();
  /** M5: since when the target cannot be master. NEVER if it can. */
  private targetUnfitSince: Instant = NEVER;
  /** What the leader waits for before it can choose a master. */
  waiting: Waiting | undefined;

  constructor(dependencies: MastershipDependencies) {
    this.dependencies = dependencies;
    this.roster = dependencies.roster;
    this.replication = dependencies.replication;
    this.assumedLease = dependencies.assumedLease;
    this.knewRunners = dependencies.replication.draft.runners.length > 0;
    this.timeline = dependencies.timeline;
    this.publisher = new BulletinPublisher(dependencies);
    this.data = new ReplicatedData(dependencies);
    this.orders = new Assignments(dependencies, this.publisher, this.data.seal);
    this.watch = new ChangeWatch(dependencies);
  }

  /** Absent for the services in no group. */
  get group(): string | undefined {
    return this.dependencies.group;
  }

  /** C2: nothing is decided or renewed before the first commit in this leader's own term. */
  get ready(): boolean {
    return this.replication.committed !== undefined;
  }

  /** M1: answers a runner's report. */
  onReport(entry: RosterEntry, now: Instant): void {
    this.noteAcknowledgement(entry, now);
    const { committed } = this.replication;
    const holds = entry.name === committed?.master && mayHold(entry, committed);
    if (holds) this.publisher.take(entry, now);
    this.orders.assign(entry, now);
  }

  /** M8: the master has acknowledged the end of maintenance. From now on it can be counted out by time again. */
  private noteAcknowledgement(entry: RosterEntry, now: Instant): void {
    const { draft } = this.replication;
    const { report } = entry;
    if (report === undefined || entry.name !== draft.master || draft.maintenance) return;
    // M7: a new session may not know which services are promoted. P1: with other times, demoteGrace differs.
    if (!mayHold(entry, draft) || entry.digest !== this.dependencies.options.timesDigest) return;
    if (draft.maintenanceAcknowledged >= draft.maintenanceChange) return;
    if (report.maintenance || report.maintenanceChange < draft.maintenanceChange) return;
    this.assumedLease.acknowledged(now);
    const text = `${entry.name} has confirmed the end of maintenance`;
    const rule = CHANGE.maintenanceAcknowledged;
    this.timeline.note({ subject: entry.name, rule, text }, now);
    const acknowledged = { maintenanceAcknowledged: draft.maintenanceChange };
    this.timeline.propose(acknowledged, undefined, now);
  }

  /** Stores which events were notified, so that the next leader does not repeat them. */
  noteNotified(number: number, now: Instant): void {
    const { notified = -1 } = this.replication.draft;
    if (this.ready && number > notified) {
      this.timeline.propose({ notified: number }, undefined, now);
    }
  }

  /** Makes the decisions that are due, then informs every runner whose orders have changed. */
  decide(now: Instant): void {
    if (!this.ready) return;
    reviewRunners(this.dependencies, now);
    this.noteForgottenMaintenance(now);
    this.watch.look(now);
    // While a choice waits for its commit, there is nothing to choose.
    const isFree = this.deciding === 0;
    if (isFree) this.publisher.question.look(this.isChoiceNear(now), now);
    if (isFree) this.data.look(now);
    const waiting = isFree ? this.decideRole(now) : undefined;
    if (this.deciding === 0) this.data.review(now);
    this.waiting = waiting;
    if (this.deciding === 0) this.watch.lookAtWait(waiting, now);
    this.timeline.flush(waiting?.until ?? NEVER, now);
    for (const entry of this.roster.all()) this.orders.assignIfChanged(entry, now);
  }

  /**
   * M8: a lost majority may have forgotten changes of maintenance that runners know. The count then continues above
   * theirs, because runners ignore lower ones.
   */
  private noteForgottenMaintenance(now: Instant): void {
    const { draft } = this.replication;
    const highest = this.roster.highestMaintenanceChange();
    if (highest <= draft.maintenanceChange) return;
    this.timeline.propose({ maintenanceChange: highest + 1 }, undefined, now);
  }

  /** Returns what the leader waits for. Undefined if there is nothing, or only a commit. */
  private decideRole(now: Instant): Waiting | undefined {
    const { draft } = this.replication;
    if (draft.maintenance) {
      const text = 'maintenance is on: nobody is elected, demoted or counted out';
      return { rule: 'maintenance', text, until: NEVER };
    }
    this.dropLostTarget(now);
    if (this.deciding > 0) return undefined;
    return draft.master === undefined ? this.fill(now) : this.reviewHolder(draft.master, now);
  }

  /** Whether a master must be chosen as soon as possible. */
  private isChoiceNear(now: Instant): boolean {
    const { maintenance, manual, target, master } = this.replication.draft;
    if (maintenance || manual || target !== undefined) return false;
    const holder = master === undefined ? undefined : this.roster.get(master);
    return !this.roster.heard(holder, now) || this.orders.reasonToGo(holder) !== undefined;
  }

  /** The rules decide by this: the newest charter, committed or not, and the runners' reports. */
  situation(now: Instant): Situation {
    const { options, roster } = this.dependencies;
    return { charter: this.replication.draft, roster, options, now };
  }

  private circumstances(now: Instant): Circumstances {
    const { knewRunners, gone } = this;
    const { startedAt } = this.dependencies;
    const { countedOutAt, restsUntil } = this.assumedLease;
    return {
      ...this.situation(now),
      ...{ startedAt, knewRunners, countedOutAt, restsUntil, gone },
      ...{ question: this.publisher.question, seal: this.data.seal },
    };
  }

  /** M5: cancels a switchover whose target can no longer be master. */
  private dropLostTarget(now: Instant): void {
    const { target, master } = this.replication.draft;
    const reason = target && rejectionOf(target, this.situation(now))?.reason;
    this.targetUnfitSince = reason === undefined ? NEVER : Math.min(this.targetUnfitSince, now);
    if (target === undefined || reason === undefined) return;
    if (awaitedTarget(this.circumstances(now)) !== undefined) return;
    // While the old master is still stepping down, the target may recover.
    if (master !== undefined && !this.isReleased(master) && now < this.targetGivenUpAt) return;
    const text = `${target} is no longer wanted as master: ${reason}`;
    this.commit({ target: undefined }, { subject: target, rule: 'target-lost', text }, now);
  }

  private get targetGivenUpAt(): Instant {
    return this.targetUnfitSince + this.dependencies.options.times.masterLease;
  }

  private isReleased(holder: string): boolean {
    return (this.roster.get(holder)?.report?.released ?? 0) >= this.replication.draft.epoch;
  }

  /** M2: a master is replaced only after it was released or counted out. */
  private reviewHolder(holder: string, now: Instant): Waiting | undefined {
    const { draft } = this.replication;
    const entry = this.roster.get(holder);
    if (this.isReleased(holder)) {
      return this.passOn(holder, 'released', this.describeRelease(entry, holder), now);
    }
    // M8: a master that has not acknowledged the end of maintenance is not counted out by time.
    if (draft.maintenanceAcknowledged < draft.maintenanceChange) {
      const anew = this.roster.heard(entry, now) && !mayHold(entry, draft);
      const text = describeUnconfirmed(holder, anew, draft);
      return { rule: 'unconfirmed', text, until: NEVER };
    }
    const unleased =
      this.assumedLease.neverLeased(draft.epoch) && !this.orders.renewable(entry, now);
    if (unleased || (now >= this.assumedLease.countedOutAt && !this.orders.renewable(entry, now))) {
      const why = unleased
        ? `${holder} was elected but never got a lease`
        : describeLostHolder(holder, this.assumedLease.lastLease, this.situation(now));
      return this.passOn(holder, 'counted-out', why, now);
    }
    if (this.roster.heard(entry, now)) return undefined;
    const text = `${holder} is not heard: its lease and grace must be over first`;
    return { rule: 'holder-silent', text, until: this.assumedLease.countedOutAt };
  }

  private describeRelease(entry: RosterEntry | undefined, holder: string): string {
    const { target } = this.replication.draft;
    // In a switchover, the choice has the reason.
    if (target !== undefined) return `${holder} has stepped down`;
    return `${holder} has stepped down: ${this.orders.reasonToGo(entry) ?? 'it gave the role back'}`;
  }

  /** Ends the epoch of a master that is down, and elects the next one if possible. */
  private passOn(holder: string, rule: EndingRule, why: string, now: Instant): Waiting | undefined {
    this.assumedLease.freed();
    this.gone.add(holder);
    const { draft } = this.replication;
    const inSync = setsAfterRelease(this.roster.get(holder), draft, this.data.seal.number);
    const given = { ...this.circumstances(now), charter: { ...draft, inSync } };
    const blocked = obstacle(given) ?? awaitedSeals(given);
    const choice = blocked === undefined ? choose(given) : undefined;
    if (choice?.chosen !== undefined) {
      this.elect(choice, why, given);
      return undefined;
    }
    const waiting = blocked ?? nobodyElectable(choice);
    const text = `${why}; nobody is promoted: ${waiting.text}`;
    this.commit(
      { master: undefined, masterSession: undefined, inSync },
      { subject: holder, rule, text, rejected: choice?.rejections ?? [] },
      now,
    );
    this.dependencies.outputs.log('info', `epoch ${draft.epoch} of ${holder} is over`);
    return waiting;
  }

  /** Elects a master when there is none. */
  private fill(now: Instant): Waiting | undefined {
    const given = this.circumstances(now);
    const blocked = obstacle(given) ?? awaitedSeals(given);
    const loss = acceptedLoss(given, blocked);
    if (loss !== undefined) {
      this.commit({ inSync: loss.inSync }, loss, now);
      return undefined;
    }
    if (blocked !== undefined) return blocked;
    const choice = choose(given);
    if (choice.chosen === undefined) return nobodyElectable(choice);
    this.elect(choice, '', given);
    return undefined;
  }

  /** M3: elects a master in a new epoch, above all reported ones. It is committed before its first lease is sent. */
  private elect(choice: Chosen, why: string, given: Circumstances): void {
    const { charter: draft, now } = given;
    const { chosen } = choice;
    const epoch = Math.max(newestEpoch(draft), this.roster.highestEpoch()) + 1;
    const text = describeChoice(why, chosen.name, epoch, choice.reason);
    this.assumedLease.elected(epoch, now);
    this.gone.delete(chosen.name);
    this.commit(
      {
        master: chosen.name,
        masterSession: chosen.session,
        epoch,
        target: undefined,
        // M8: a new master is not in maintenance, so it has no end to acknowledge.
        maintenanceAcknowledged: draft.maintenanceChange,
        inSync: setsAfterElection(chosen.name, given),
      },
      {
        subject: chosen.name,
        rule: choice.rule,
        text,
        rejected: choice.rejections,
        choiceReason: choice.reason,
      },
      now,
    );
  }

  /** Commits a change of master with its reason. Until it is committed nothing else is decided. */
  private commit(
    change: Partial<Charter>,
    note: EventNote,
    now: Instant,
    onCommit = (_charter: Charter) => this.dependencies.outputs.log('info', note.text),
  ): void {
    this.deciding += 1;
    this.watch.endWait(now);
    this.timeline.propose(change, note, now, (charter) => {
      this.deciding -= 1;
      onCommit(charter);
    });
  }

  /** M8: an administrator confirms that the master is down, which ends every wait for it. */
  confirmDown(
    holder: string,
    orderedBy: string | undefined,
    now: Instant,
    onCommit: (charter: Charter) => void,
  ): void {
    this.assumedLease.freed();
    this.gone.add(holder);
    const text = signed(`${holder} is down: an administrator confirmed it`, orderedBy);
    const note: EventNote = { subject: holder, rule: 'confirmed-down', text };
    this.commit({ master: undefined, masterSession: undefined }, note, now, onCommit);
  }

  /** What would prevent choosing the next master if only the current one failed. */
  successionObstacle(now: Instant): Waiting | undefined {
    const given = this.circumstances(now);
    const gone = new Set([...given.gone, given.charter.master ?? '']);
    return obstacle({ ...given, countedOutAt: LONG_AGO, gone });
  }

  deadlines(): readonly Instant[] {
    const { options, startedAt } = this.dependencies;
    return [
      this.assumedLease.countedOutAt,
      this.assumedLease.restsUntil,
      startedAt + options.initialPromotion,
      targetAwaitedUntil(options, startedAt),
      this.targetGivenUpAt,
      this.timeline.deadline,
      this.publisher.question.deadline,
      ...this.data.deadlines(),
      ...this.replication.draft.runners.map((name) => forgetAt(name, this.dependencies)),
    ];
  }
}

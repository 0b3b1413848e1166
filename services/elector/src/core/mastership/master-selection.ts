// Decides who is master of one group of services. A master is replaced only after it was released or counted out, and
// the next one is chosen by `choice/rules.ts` (M2, M3, M5, M8, M10, M15, M19, M20, S2, L3).

import { type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { AssumedLease } from '../choice/assumed-lease.ts';
import { describeChoice, withAuthor } from '../choice/choice-text.ts';
import type { DataQuestion } from '../choice/data-question.ts';
import { dataReports, unchangedData } from '../choice/data-reports.ts';
import { rejectionOf } from '../choice/eligibility.ts';
import { FullDiskHandover } from '../choice/full-disk.ts';
import {
  awaitedTarget,
  describeLostHolder,
  describeUnconfirmed,
  nobodyElectable,
  type ObstacleInput,
  obstacle,
  targetAwaitedUntil,
} from '../choice/obstacle.ts';
import { describeReboot, hasRebooted } from '../choice/rebooted-master.ts';
import { RepeatedDeclines } from '../choice/repeated-declines.ts';
import type { CharterBook } from '../choice/replication.ts';
import { resumption, setsAfterResumption } from '../choice/resumption.ts';
import type { Roster, RosterEntry } from '../choice/roster.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { type Chosen, choose } from '../choice/rules.ts';
import type { SealRequest } from '../choice/seal-request.ts';
import {
  acceptedLoss,
  awaitedSeals,
  setsAfterElection,
  setsAfterRelease,
  withAllSets,
} from '../choice/sealed-data.ts';
import { mayStayInNewEpoch, setsAfterStay } from '../choice/stuck-master.ts';
import { SwitchoverTrial } from '../choice/switchover-trial.ts';
import { isVacant } from '../choice/vacant-role.ts';
import { type Charter, newestEpoch, promotionEpoch } from '../facts/charter.ts';
import type { EndingRule } from '../facts/rule-names.ts';
import type { Waiting } from '../facts/view.ts';
import type { ChangeWatch } from '../timeline/change-watch.ts';
import type {
  DecisionNote,
  EventNote,
  MastershipDependencies,
} from '../timeline/timeline-writer.ts';
import { type Assignments, mayHold } from './assignments.ts';

/** The other parts of a `Mastership` that the selection uses. */
interface Collaborators {
  readonly assignments: Assignments;
  readonly watch: ChangeWatch;
  readonly question: DataQuestion;
  readonly seal: SealRequest;
}

const NO_SWITCHOVER = { target: undefined, returnTo: undefined };

export class MasterSelection {
  readonly #dependencies: MastershipDependencies;
  readonly #replication: CharterBook;
  readonly #assumedLease: AssumedLease;
  readonly #roster: Roster;
  readonly #assignments: Assignments;
  readonly #watch: ChangeWatch;
  readonly #question: DataQuestion;
  readonly #seal: SealRequest;
  readonly #declines = new RepeatedDeclines();
  readonly #trial = new SwitchoverTrial();
  readonly #fullDisk = new FullDiskHandover();
  /** Whether the charter that this leader inherited knew runners. A first start waits for them. */
  readonly #knewRunners: boolean;
  /** The number of decisions about the master that wait for their commit. Meanwhile nothing else is decided. */
  #deciding = 0;
  /** Masters that were released or counted out. Their own reports can no longer block an election. */
  readonly #gone = new Set<string>();
  /** M5: since when the target cannot be master. NEVER if it can. */
  #targetUnfitSince: Instant = NEVER;
  /** When this leader first decided. Runners start nothing before its first commit, which a slow disk delays (C2). */
  #startedAt: Instant = NEVER;

  constructor(dependencies: MastershipDependencies, collaborators: Collaborators) {
    this.#dependencies = dependencies;
    this.#replication = dependencies.replication;
    this.#assumedLease = dependencies.assumedLease;
    this.#roster = dependencies.roster;
    this.#assignments = collaborators.assignments;
    this.#watch = collaborators.watch;
    this.#question = collaborators.question;
    this.#seal = collaborators.seal;
    this.#knewRunners = dependencies.replication.draft.runners.length > 0;
  }

  /** Whether a decision about the master waits for its commit. */
  get isCommitting(): boolean {
    return this.#deciding > 0;
  }

  /** Makes the decision that is due. Returns what the leader waits for; undefined if nothing, or only a commit. */
  decide(now: Instant): Waiting | undefined {
    this.#reviewTrial(now);
    this.#leaveFullDisk(now);
    const { draft } = this.#replication;
    this.#startedAt = Math.min(this.#startedAt, now);
    if (draft.maintenance) {
      const text = 'maintenance is on: koi does not elect, demote or fail over';
      return { rule: 'maintenance', text, until: NEVER };
    }
    this.#dropLostTarget(now);
    this.#giveUpDeclinedSwitchover(now);
    if (this.#deciding > 0 || this.#resume(now) || this.#renewEpoch(now)) return undefined;
    return draft.master === undefined
      ? this.#fillVacancy(now)
      : this.#reviewHolder(draft.master, now);
  }

  /** Whether a master must be chosen as soon as possible. */
  isChoiceNear(now: Instant): boolean {
    const { maintenance, manual, target, master } = this.#replication.draft;
    if (maintenance || manual || target !== undefined) return false;
    const holder = master === undefined ? undefined : this.#roster.get(master);
    return !this.#roster.heard(holder, now) || this.#assignments.reasonToGo(holder) !== undefined;
  }

  /** Returns the input for the rules: the newest charter, committed or not, and the runners' reports. */
  ruleInput(now: Instant): RuleInput {
    const { options, roster, peers } = this.#dependencies;
    return { charter: this.#replication.draft, roster, options, peers, now };
  }

  obstacleInput(now: Instant): ObstacleInput {
    const { countedOutAt, restsUntil } = this.#assumedLease;
    return {
      ...this.ruleInput(now),
      startedAt: Math.min(this.#startedAt, now),
      knewRunners: this.#knewRunners,
      countedOutAt,
      restsUntil,
      gone: this.#gone,
      question: this.#question,
      seal: this.#seal,
    };
  }

  #electionInput(now: Instant): ObstacleInput {
    const input = this.obstacleInput(now);
    return { ...input, resting: this.#declines.resting(input) };
  }

  /** M19: ends the trial of a new master, and undoes its switchover if that has failed. */
  #reviewTrial(now: Instant): void {
    const end = this.#trial.review(this.ruleInput(now));
    if (end?.note !== undefined) this.#commit(end.change, end.note, now);
    else if (end !== undefined) this.#dependencies.timeline.propose(end.change, undefined, now);
  }

  /** M20: begins a switchover if the master's disk is full. */
  #leaveFullDisk(now: Instant): void {
    const wall = this.#dependencies.wallOffset() + now;
    const handover = this.#fullDisk.review(this.ruleInput(now), wall);
    if (handover !== undefined) this.#commit(handover.change, handover.note, now);
  }

  /** M5: cancels a switchover whose target can no longer be master. */
  #dropLostTarget(now: Instant): void {
    const { target, master } = this.#replication.draft;
    const reason = target && rejectionOf(target, this.ruleInput(now))?.reason;
    this.#targetUnfitSince = reason === undefined ? NEVER : Math.min(this.#targetUnfitSince, now);
    if (target === undefined || reason === undefined) return;
    if (awaitedTarget(this.obstacleInput(now)) !== undefined) return;
    // While the old master is still stepping down, the target may recover.
    if (master !== undefined && !this.#isReleased(master) && now < this.#targetGivenUpAt) return;
    const text = `${target} is no longer the requested master: ${reason}`;
    this.#commit(NO_SWITCHOVER, { subject: target, rule: 'target-lost', text }, now);
  }

  /** M15: cancels a switchover that the master has declined. */
  #giveUpDeclinedSwitchover(now: Instant): void {
    const { target } = this.#replication.draft;
    if (target === undefined) return;
    const text = this.#assignments.switchover.reasonToGiveUp(this.ruleInput(now));
    if (text === undefined) return;
    this.#commit(NO_SWITCHOVER, { subject: target, rule: 'switchover-declined', text }, now);
  }

  get #targetGivenUpAt(): Instant {
    return this.#targetUnfitSince + this.#dependencies.options.times.masterLease;
  }

  #isReleased(holder: string): boolean {
    return (this.#roster.get(holder)?.report?.released ?? 0) >= this.#replication.draft.epoch;
  }

  /** S2: elects a master again whose primary is suspended. False: there is none that may continue now. */
  #resume(now: Instant): boolean {
    const input = this.obstacleInput(now);
    const choice = resumption(input);
    if (choice !== undefined) this.#elect(choice, '', input);
    return choice !== undefined;
  }

  /**
   * L3: gives a new epoch to a master that could not step down, and is allowed to stay. Returns whether it did. The
   * leader's wait for that master's lease stays the same, because nothing was released.
   */
  #renewEpoch(now: Instant): boolean {
    const input = this.ruleInput(now);
    const { charter: draft } = input;
    const holder = this.#roster.get(draft.master);
    if (holder === undefined || !mayStayInNewEpoch(holder, input)) return false;
    if (this.#assignments.reasonToGo(holder) !== undefined) return false;
    const epoch = this.#nextEpoch(draft);
    const choiceReason = 'it could not stop a service, and so stays master';
    const text = describeChoice('', holder.name, epoch, choiceReason);
    const inSync = setsAfterStay(holder, draft, this.#seal.number);
    this.#commit(
      { masterSession: holder.session, epoch, promotedIn: undefined, inSync },
      { subject: holder.name, rule: 'stayed', text, choiceReason, data: unchangedData(draft) },
      now,
    );
    return true;
  }

  /** M3: an epoch above all that were committed or reported. */
  #nextEpoch(charter: Charter): number {
    return Math.max(newestEpoch(charter), this.#roster.highestEpoch()) + 1;
  }

  /**
   * Ends the master's epoch if it was released or is counted out: only then may it be replaced (M2). Returns what the
   * leader waits for, if anything.
   */
  #reviewHolder(holder: string, now: Instant): Waiting | undefined {
    const { draft } = this.#replication;
    const entry = this.#roster.get(holder);
    this.#declines.update(entry, now);
    if (this.#isReleased(holder)) {
      return this.#endEpoch(holder, 'released', this.#describeRelease(entry, holder), now);
    }
    // M8: a master that has not acknowledged the end of maintenance is not counted out by time.
    if (draft.maintenanceAcknowledged < draft.maintenanceChange) {
      const anew = this.#roster.heard(entry, now) && !mayHold(entry, draft);
      const isRebooted = anew && hasRebooted(entry, draft);
      const text = isRebooted
        ? describeReboot(holder, draft)
        : describeUnconfirmed(holder, anew, draft);
      return { rule: 'unconfirmed', text, until: NEVER };
    }
    const unleased = this.#assumedLease.neverLeased(draft.epoch);
    const isOver = unleased || now >= this.#assumedLease.countedOutAt;
    if (isOver && !this.#assignments.renewable(entry, now)) {
      const why = unleased
        ? `${holder} was elected but never received a lease`
        : describeLostHolder(holder, this.#assumedLease.lastLease, this.ruleInput(now));
      return this.#endEpoch(holder, 'counted-out', why, now);
    }
    if (this.#roster.heard(entry, now)) return undefined;
    const text = `${holder} is not responding: koi must wait for its lease and grace period to expire`;
    return { rule: 'holder-silent', text, until: this.#assumedLease.countedOutAt };
  }

  #describeRelease(entry: RosterEntry | undefined, holder: string): string {
    const { target } = this.#replication.draft;
    // In a switchover, the choice has the reason.
    if (target !== undefined) return `${holder} has stepped down`;
    return `${holder} has stepped down: ${this.#assignments.reasonToGo(entry) ?? 'it gave up the role'}`;
  }

  /** Ends the epoch of a master that is down, and elects the next one if possible. */
  #endEpoch(holder: string, rule: EndingRule, why: string, now: Instant): Waiting | undefined {
    this.#assumedLease.freed(this.#replication.draft);
    this.#gone.add(holder);
    const { draft } = this.#replication;
    const inSync = setsAfterRelease(this.#roster.get(holder), draft, this.#seal.number);
    const input = { ...this.#electionInput(now), charter: { ...draft, inSync } };
    const blocked = obstacle(input) ?? awaitedSeals(input);
    const choice = blocked === undefined ? choose(withAllSets(input)) : undefined;
    if (choice?.chosen !== undefined) {
      this.#elect(choice, why, input);
      return undefined;
    }
    const waiting = blocked ?? nobodyElectable(choice);
    const text = `${why}; nobody is promoted: ${waiting.text}`;
    this.#commit(
      { master: undefined, masterSession: undefined, inSync },
      { subject: holder, rule, text, rejected: choice?.rejections ?? [] },
      now,
    );
    this.#dependencies.outputs.log('info', `epoch ${draft.epoch} of ${holder} is over`);
    return waiting;
  }

  /** Elects a master when there is none. Returns what the leader waits for if it cannot. */
  #fillVacancy(now: Instant): Waiting | undefined {
    const { draft, term } = this.#replication;
    if (isVacant(this.ruleInput(now), term)) this.#assumedLease.freed(draft);
    const input = this.#electionInput(now);
    const blocked = obstacle(input) ?? awaitedSeals(input);
    const loss = acceptedLoss(input, blocked);
    if (loss !== undefined) {
      this.#commit({ inSync: loss.inSync }, loss, now);
      return undefined;
    }
    if (blocked !== undefined) return blocked;
    const choice = choose(withAllSets(input));
    if (choice.chosen === undefined) return nobodyElectable(choice);
    this.#elect(choice, '', input);
    return undefined;
  }

  /** M3: elects a master in a new epoch, above all reported ones. It is committed before its first lease is sent. */
  #elect(choice: Chosen, why: string, input: ObstacleInput): void {
    const { charter: draft, now } = input;
    const { chosen } = choice;
    const epoch = this.#nextEpoch(draft);
    const text = describeChoice(why, chosen.name, epoch, choice.reason);
    const isResumed = choice.rule === 'resumed';
    // M19: a master that has only lost its lease for a moment is still on trial.
    const isOnTrial = choice.rule === 'target' || isResumed || chosen.name === draft.master;
    this.#assumedLease.elected(epoch, now);
    this.#gone.delete(chosen.name);
    this.#declines.elected(chosen, draft);
    this.#commit(
      {
        master: chosen.name,
        masterSession: chosen.session,
        masterBoot: chosen.report.boot,
        epoch,
        promotedIn: isResumed ? promotionEpoch(draft) : undefined,
        target: undefined,
        returnTo: isOnTrial && chosen.name !== draft.returnTo ? draft.returnTo : undefined,
        // M8: a new master is not in maintenance, so it has no end to acknowledge.
        maintenanceAcknowledged: draft.maintenanceChange,
        inSync: isResumed ? setsAfterResumption(draft) : setsAfterElection(chosen.name, input),
      },
      {
        subject: chosen.name,
        rule: choice.rule,
        text,
        rejected: choice.rejections,
        choiceReason: choice.reason,
        data: isResumed ? unchangedData(draft) : dataReports(chosen.name, withAllSets(input)),
      },
      now,
    );
  }

  /** Commits a change of master with its reason. Until it is committed nothing else is decided. */
  #commit(
    change: Partial<Charter>,
    note: DecisionNote,
    now: Instant,
    onCommit = (_charter: Charter) => this.#dependencies.outputs.log('info', note.text),
  ): void {
    this.#deciding += 1;
    this.#watch.endWait(now);
    this.#dependencies.timeline.propose(change, note, now, (charter) => {
      this.#deciding -= 1;
      onCommit(charter);
    });
  }

  /** M8: ends the master's epoch without waiting for its lease, because an administrator confirms that it is down. */
  confirmDown(
    holder: string,
    orderedBy: string | undefined,
    now: Instant,
    onCommit: (charter: Charter) => void,
  ): void {
    this.#assumedLease.freed(this.#replication.draft);
    this.#gone.add(holder);
    const text = withAuthor(`${holder} is down: an administrator confirmed it`, orderedBy);
    const note: EventNote = { subject: holder, rule: 'confirmed-down', text };
    this.#commit({ master: undefined, masterSession: undefined }, note, now, onCommit);
  }

  /** What would prevent choosing the next master if only the current one failed. */
  successionObstacle(now: Instant): Waiting | undefined {
    const input = this.obstacleInput(now);
    const gone = new Set([...input.gone, input.charter.master ?? '']);
    return obstacle({ ...input, countedOutAt: LONG_AGO, gone });
  }

  deadlines(): readonly Instant[] {
    const { options } = this.#dependencies;
    const startedAt = this.#startedAt;
    return [
      this.#assumedLease.countedOutAt,
      this.#assumedLease.restsUntil,
      startedAt + options.initialPromotion,
      targetAwaitedUntil(options, startedAt),
      this.#targetGivenUpAt,
      ...this.#declines.deadlines(),
      ...this.#trial.deadlines(),
      ...this.#fullDisk.deadlines(),
    ];
  }
}

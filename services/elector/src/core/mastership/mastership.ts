// One leader's work for one group of services. It answers the runners' reports, and runs the parts that decide in the
// right order: the list of runners, the timeline, the in-sync sets, the selection of the master, the assignments.
import { type Instant, NEVER } from '@koi/lib/base/time';
import type { LossInput } from '../choice/best-survivor.ts';
import { DataQuestion } from '../choice/data-question.ts';
import { MAIN } from '../choice/group-charter.ts';
import type { GroupFacts } from '../choice/move-rules.ts';
import type { CharterBook } from '../choice/replication.ts';
import type { RosterEntry } from '../choice/roster.ts';
import type { Waiting } from '../facts/view.ts';
import { ChangeWatch } from '../timeline/change-watch.ts';
import type { MastershipDependencies, TimelineWriter } from '../timeline/timeline-writer.ts';
import { Assignments, mayHold } from './assignments.ts';
import { BulletinPublisher } from './bulletin-publisher.ts';
import { forgetAt, reviewRunners } from './known-runners.ts';
import {
  noteAcknowledgement,
  noteForgottenMaintenance,
  noteMasterBoot,
} from './maintenance-changes.ts';
import { MasterSelection } from './master-selection.ts';
import { ReplicatedData } from './replicated-data.ts';

/** Manages the master of one group, from the leader's first commit (C2) to the end of the leadership. */
export class Mastership {
  readonly replication: CharterBook;
  /** Commits changes of the charter, with their reasons for the timeline. */
  readonly timeline: TimelineWriter;
  readonly selection: MasterSelection;
  readonly question: DataQuestion;
  /** What the leader waits for before it can choose a master. */
  waiting: Waiting | undefined;
  readonly #dependencies: MastershipDependencies;
  readonly #watch: ChangeWatch;
  readonly #assignments: Assignments;
  readonly #publisher: BulletinPublisher;
  readonly #data: ReplicatedData;

  constructor(dependencies: MastershipDependencies) {
    this.#dependencies = dependencies;
    this.replication = dependencies.replication;
    this.timeline = dependencies.timeline;
    this.#publisher = new BulletinPublisher(dependencies);
    this.question = new DataQuestion(dependencies.replication.term, dependencies.roster);
    this.#data = new ReplicatedData(dependencies);
    this.#watch = new ChangeWatch(dependencies);
    this.#assignments = new Assignments(
      dependencies,
      this.#publisher,
      this.question,
      this.#data.seal,
    );
    this.selection = new MasterSelection(dependencies, {
      assignments: this.#assignments,
      watch: this.#watch,
      question: this.question,
      seal: this.#data.seal,
    });
  }

  /** Absent for the services in no group. */
  get group(): string | undefined {
    return this.#dependencies.group;
  }

  /** Whether this leader has made its first commit. C2: nothing is decided or renewed before that. */
  get ready(): boolean {
    return this.replication.committed !== undefined;
  }

  /** D11: returns the input for choosing a host after an accepted loss. */
  lossInput(now: Instant): LossInput {
    return { ...this.selection.obstacleInput(now), unchanged: this.#data.unchanged };
  }

  /** M16: returns what the rules for moves need to know about this group. */
  groupFacts(now: Instant): GroupFacts {
    const { roster, assumedLease, group = MAIN } = this.#dependencies;
    const { draft, committed = draft } = this.replication;
    const entries = roster.all();
    const master = roster.get(draft.master);
    const holder = roster.heard(master, now) && mayHold(master, draft) ? master : undefined;
    return {
      name: group,
      role: draft,
      reports: new Map(entries.flatMap(({ name, report }) => (report ? [[name, report]] : []))),
      heard: entries.filter((entry) => roster.heard(entry, now)).map(({ name }) => name),
      masterReport: holder?.report,
      isMasterInformed: () =>
        holder !== undefined && this.#publisher.bulletinFor(holder, committed) === undefined,
      isWaitOver: now >= assumedLease.countedOutAt,
    };
  }

  /** F7: tells a runner to restart one service. Returns the number of the order. */
  restartService(host: RosterEntry, service: string, now: Instant): number {
    return this.#assignments.restartOrders.add(host, service, now);
  }

  /** M1: answers a runner's report. */
  onReport(entry: RosterEntry, now: Instant): void {
    noteAcknowledgement(this.#dependencies, entry, now);
    noteMasterBoot(this.#dependencies, entry, now);
    const { committed } = this.replication;
    const holds = entry.name === committed?.master && mayHold(entry, committed);
    if (holds) this.#publisher.take(entry, now);
    this.#assignments.update(now);
    this.#assignments.assign(entry, now);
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
    reviewRunners(this.#dependencies, now);
    noteForgottenMaintenance(this.#dependencies, now);
    this.#watch.update(now);
    // While a choice waits for its commit, there is nothing to choose.
    const isFree = !this.selection.isCommitting;
    if (isFree) this.question.update(this.selection.isChoiceNear(now), now);
    if (isFree) this.#data.update(now);
    const waiting = isFree ? this.selection.decide(now) : undefined;
    if (!this.selection.isCommitting) this.#data.review(now);
    this.waiting = waiting;
    if (!this.selection.isCommitting) this.#watch.recordWait(waiting, now);
    this.timeline.flush(waiting?.until ?? NEVER, now);
    this.#assignments.update(now);
    for (const entry of this.#dependencies.roster.all()) {
      this.#assignments.assignIfChanged(entry, now);
    }
  }

  deadlines(): readonly Instant[] {
    return [
      ...this.selection.deadlines(),
      this.timeline.deadline,
      this.question.deadline,
      ...this.#data.deadlines(),
      ...this.replication.draft.runners.map((name) => forgetAt(name, this.#dependencies)),
    ];
  }
}

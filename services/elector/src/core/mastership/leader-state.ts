// A leader's state: it has one `Mastership` for each group of services, and all of them share one charter. A group
// exists when it was reported or is in the charter.
import type { Duration, Instant } from '@koi/lib/base/time';
import { AssumedLease } from '../choice/assumed-lease.ts';
import { GroupCharter, MAIN } from '../choice/group-charter.ts';
import type { GroupRosters } from '../choice/group-rosters.ts';
import type { Replication } from '../choice/replication.ts';
import { type MastershipDependencies, TimelineWriter } from '../timeline/timeline-writer.ts';
import { HomeKeeper } from './home-keeper.ts';
import { Mastership } from './mastership.ts';
import { RollingRestart } from './rolling-restart.ts';

export interface LeaderDependencies
  extends Omit<
    MastershipDependencies,
    'replication' | 'roster' | 'publicRoles' | 'assumedLease' | 'timeline' | 'group'
  > {
  readonly replication: Replication;
  readonly rosters: GroupRosters;
  /** M2: the largest residue of the grants that made this elector leader. */
  readonly residue: Duration;
}

export class LeaderState {
  readonly replication: Replication;
  /** The mastership for the services in no group. */
  readonly main: Mastership;
  readonly restart = new RollingRestart(this);
  readonly #dependencies: LeaderDependencies;
  readonly #homes: HomeKeeper;
  readonly #others = new Map<string, Mastership>();

  constructor(dependencies: LeaderDependencies) {
    this.#dependencies = dependencies;
    this.replication = dependencies.replication;
    this.#homes = new HomeKeeper(dependencies);
    this.main = this.#open(MAIN, dependencies.startedAt);
    for (const group of Object.keys(dependencies.replication.draft.groups ?? {})) {
      this.#others.set(group, this.#open(group, dependencies.startedAt));
    }
  }

  /** Creates the mastership of a group. */
  #open(group: string, now: Instant): Mastership {
    const { replication, rosters, options, residue, startedAt, electors } = this.#dependencies;
    const isMain = group === MAIN;
    const dependencies = {
      ...this.#dependencies,
      ...(isMain ? {} : { group }),
      replication: new GroupCharter(replication, group),
      roster: rosters.of(group),
      publicRoles: rosters.publicRoles(group),
      // M2: even a group that is found later may have had a master under an earlier leader.
      assumedLease: new AssumedLease(options.times, residue, startedAt),
      startedAt: now,
      // Changes of electors are recorded once, not for each group.
      electors: isMain ? electors : () => [],
    };
    return new Mastership({ ...dependencies, timeline: new TimelineWriter(dependencies) });
  }

  /** Whether this leader has made its first commit. C2: nothing is decided or renewed before that. */
  get ready(): boolean {
    return this.replication.committed !== undefined;
  }

  of(group: string): Mastership | undefined {
    return group === MAIN ? this.main : this.#others.get(group);
  }

  get all(): readonly Mastership[] {
    return [this.main, ...this.#others.values()];
  }

  /** Makes the decisions that are due in all groups, and advances a rolling restart. */
  decide(now: Instant): void {
    if (!this.ready) return;
    this.main.decide(now);
    this.#review(now);
    for (const mastership of this.#others.values()) mastership.decide(now);
    this.#homes.review(this.all, now);
    this.#homes.forgetDeserted(this.all, now);
    this.restart.decide(now);
  }

  /** Adds masterships for newly reported groups, and removes those of groups that are gone. */
  #review(now: Instant): void {
    const { rosters, replication } = this.#dependencies;
    const reported = rosters.reported;
    for (const group of reported) {
      if (!this.#others.has(group)) this.#others.set(group, this.#open(group, now));
    }
    for (const group of this.#others.keys()) {
      const { groups = {} } = replication.draft;
      if (!reported.includes(group) && !Object.hasOwn(groups, group)) {
        this.#others.delete(group);
      }
    }
  }

  deadlines(): readonly Instant[] {
    return [this.restart.deadline, ...this.all.flatMap((mastership) => mastership.deadlines())];
  }
}

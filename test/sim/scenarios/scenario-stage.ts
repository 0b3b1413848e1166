// Runs the cluster of one story with all checkers, and passes its events to the trace, the commands and the promises.
// Time advances in small steps, so that a story can stop at any event.

import { AdoptionChecker } from '../checkers/adoption-checker.ts';
import { CalmChecker } from '../checkers/calm.ts';
import { CharterChecker } from '../checkers/charter-checker.ts';
import { ContainmentChecker } from '../checkers/containment-checker.ts';
import { DurabilityChecker } from '../checkers/durability-checker.ts';
import { checkersOfGroup } from '../checkers/group-checkers.ts';
import { LeaderChecker } from '../checkers/leader-checker.ts';
import { LeaseEndChecker } from '../checkers/lease-end-checker.ts';
import { MasterChecker } from '../checkers/master-checker.ts';
import { PublicRoleChecker } from '../checkers/public-role-checker.ts';
import { ScriptChecker } from '../checkers/script-checker.ts';
import { SwitchbackChecker } from '../checkers/switchback-checker.ts';
import { Cluster } from '../cluster/cluster.ts';
import { type Observer, onlyOf } from '../cluster/observer.ts';
import type { Outcome } from '../hosts/orders-in-flight.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import type { SimHost } from '../hosts/sim-host.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import { Chronicle } from './chronicle.ts';
import { LeaseWatch } from './lease-watch.ts';
import { ReportCount } from './report-count.ts';
import type { ScenarioPlan } from './scenario-plan.ts';
import { ScenarioSimulation } from './scenario-simulation.ts';
import { ServingWatch } from './serving-watch.ts';

/** The interval between two checks of the story's promises, in milliseconds. */
const LOOK_EVERY = 1;

/** How soon after an awaited event the story continues, in milliseconds: less than any message takes. */
const STOP_WITHIN = 0.1;

/** An observer that also checks the cluster at regular intervals. */
export interface Spectator extends Observer {
  look?(): void;
}

export class ScenarioStage {
  readonly chronicle = new Chronicle();
  readonly sim: ScenarioSimulation;
  readonly cluster: Cluster;
  readonly charters: CharterChecker;
  readonly leaders: LeaderChecker;
  readonly masters: MasterChecker;
  readonly serving: ServingWatch;
  readonly leases: LeaseWatch;
  readonly reports = new ReportCount();
  readonly #calm: CalmChecker;
  readonly #spectators: Spectator[] = [];
  /** The orders given so far; an outcome is undefined until the answer arrives. */
  readonly orders: { readonly text: string; outcome: Outcome | undefined }[] = [];
  #lookAt = 0;

  constructor({ plan, unsentArrives }: ScenarioPlan) {
    const sim = new ScenarioSimulation((who, text) => this.chronicle.hear(who, text));
    this.sim = sim;
    this.charters = new CharterChecker(sim);
    this.leaders = new LeaderChecker(sim);
    this.masters = new MasterChecker(sim, false);
    this.serving = new ServingWatch(sim);
    this.#calm = new CalmChecker(sim);
    const leases = new LeaseEndChecker(sim);
    const observers: Observer[] = [
      this.leaders,
      this.charters,
      new DurabilityChecker(sim),
      new ContainmentChecker(sim),
      new SwitchbackChecker(sim),
      onlyOf(undefined, [
        this.masters,
        new ScriptChecker(sim),
        leases,
        new AdoptionChecker(sim, leases),
      ]),
      new PublicRoleChecker(sim),
      ...(plan.grouped === true ? checkersOfGroup(sim, new MasterChecker(sim, false)) : []),
      this.#calm,
      this.serving,
      this.reports,
      this.chronicle,
    ];
    this.cluster = new Cluster(plan, sim, [...observers, this.#toSpectators()]);
    // Only the story makes a connection hang.
    for (const servers of this.cluster.sqlClusters) servers.isCalm = true;
    this.cluster.network.unsentLost = unsentArrives ? 0 : 1;
    this.leases = new LeaseWatch(this.cluster, this.chronicle);
    this.chronicle.open(sim, this.charters);
  }

  /** Passes on the events that promises may observe. */
  #toSpectators(): Observer {
    const all = this.#spectators;
    return {
      electorStepped: (...told) => {
        for (const one of all) one.electorStepped?.(...told);
      },
      fenced: (...told) => {
        for (const one of all) one.fenced?.(...told);
      },
      scriptBegins: (...told) => {
        for (const one of all) one.scriptBegins?.(...told);
      },
      scriptEnded: (...told) => {
        for (const one of all) one.scriptEnded?.(...told);
      },
      promotionChanged: (...told) => {
        for (const one of all) one.promotionChanged?.(...told);
      },
    };
  }

  /** Adds an observer. */
  admit(spectator: Spectator): void {
    this.#spectators.push(spectator);
  }

  host(name: string): SimHost | undefined {
    return this.cluster.hosts.find((host) => host.name === name);
  }

  elector(name: string): SimElector | undefined {
    return this.cluster.electors.find((elector) => elector.name === name);
  }

  runner(name: string): SimRunner | undefined {
    const { runners, seconds } = this.cluster;
    return [...runners, ...seconds].find((runner) => runner.name === name);
  }

  /** The elector that holds a valid lease. */
  get leader(): SimElector | undefined {
    return this.cluster.electors.find((elector) => this.leaders.valid(elector));
  }

  /** Runs the simulation for `duration`. */
  run(duration: number): void {
    this.#runTo(this.sim.now + duration);
  }

  /** The same, but nothing may change, and no daemon may send more messages than its heartbeats need. */
  runInCalm(duration: number): void {
    this.#calm.pass(this.cluster, duration, (moment) => this.#runTo(moment));
  }

  /** Runs until the condition holds, for at most `patience`. Returns whether it does. */
  runUntil(holds: () => boolean, patience: number, every = STOP_WITHIN): boolean {
    const until = this.sim.now + patience;
    while (!holds()) {
      if (this.sim.violation !== undefined || this.sim.now >= until) return false;
      this.#runTo(Math.min(until, this.sim.now + every));
    }
    return true;
  }

  #runTo(moment: number): void {
    const { sim } = this;
    while (sim.violation === undefined && sim.now < moment) {
      sim.run(Math.min(moment, this.#lookAt));
      if (sim.now < this.#lookAt) continue;
      this.#lookAt = sim.now + LOOK_EVERY;
      this.leases.look();
      for (const one of this.#spectators) one.look?.();
    }
  }
}

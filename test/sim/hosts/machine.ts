// Simulates one machine: its clock, and whether it is up, suspended or frozen by its hypervisor. If it crashes,
// everything that runs on it dies too.

import type { Times } from '../../../services/elector/src/core/facts/options.ts';
import { HostServices } from '../../../services/runner/src/core/service/host-services.ts';
import type { Station } from '../network/connection.ts';
import type { HostPlan } from '../plan/plan.ts';
import { HostClock } from '../simulation/host-clock.ts';
import { PausableTimers } from '../simulation/pausable-timers.ts';
import type { Random } from '../simulation/random.ts';
import type { SimProcess } from '../simulation/sim-process.ts';
import type { Simulation } from '../simulation/simulation.ts';
import type { SimKit } from './sim-kit.ts';

/** A daemon on this machine, with its helper processes. */
export interface Resident {
  readonly processes: readonly (SimProcess | undefined)[];
  start(): void;
  hostDies(): void;
}

export class Machine implements Station {
  /** M16: shared by the groups of this host. */
  readonly services = new HostServices();
  readonly name: string;
  readonly clock: HostClock;
  /** The protocol times in the machine's configuration file. A daemon reads them when it starts. */
  times: Times;
  /** When the machine last continued after it was frozen together with its clocks. */
  thawedAt = Number.NEGATIVE_INFINITY;
  /** Until when the whole machine was halted, and until when its clock stood still in such a pause. */
  haltedUntil = Number.NEGATIVE_INFINITY;
  clockHaltedUntil = Number.NEGATIVE_INFINITY;
  /** The timers of its scripts and agents, and those of its database's server. */
  readonly scripts: PausableTimers;
  readonly servers: PausableTimers;
  readonly #sim: Simulation;
  readonly #random: Random;
  #residents: readonly Resident[] = [];
  #up = true;
  /** Number of boots: files under /run do not survive a boot. */
  #life = 0;
  /** Callbacks for the moment at which the machine wakes up; undefined unless it is suspended. */
  #awaited: (() => void)[] | undefined;

  constructor({ plan, sim, draw }: SimKit, { name, rate, zero }: HostPlan) {
    this.name = name;
    this.clock = new HostClock(sim, rate, zero);
    this.scripts = new PausableTimers(sim);
    this.servers = new PausableTimers(sim);
    this.#sim = sim;
    this.#random = draw(name);
    this.times = plan.times;
  }

  /** Sets the daemons that start at boot, in this order. */
  protected startAtBoot(residents: readonly Resident[]): void {
    this.#residents = residents;
  }

  get life(): number {
    return this.#life;
  }

  get up(): boolean {
    return this.#up;
  }

  start(): void {
    for (const resident of this.#residents) resident.start();
  }

  /** Suspends the machine to memory: the daemons are paused, and the clock continues to count (P10). */
  suspend(felt: () => void): void {
    if (!this.#up || this.suspended) return;
    this.#awaited = [];
    const processes = this.#residents.flatMap((resident) => resident.processes);
    for (const process of processes) process?.pause(felt);
    this.whenAwake(() => {
      for (const process of processes) process?.resume();
    });
    this.#sim.say(this.name, 'is suspended');
  }

  /** The hypervisor stops the machine: the daemons are paused, and so are the clocks. */
  freeze(felt: () => void): void {
    this.suspend(felt);
    this.clock.hold();
  }

  /** Ends a freeze: the machine continues, and its clock does not show that time has passed. */
  thaw(): void {
    this.thawedAt = this.#sim.now;
    this.clock.release();
    this.resume();
  }

  /** The hypervisor stops everything, also the services. `isCounted`: whether the clock shows that afterwards. */
  halt(isCounted: boolean, felt: () => void): void {
    if (isCounted) this.suspend(felt);
    else this.freeze(felt);
    this.scripts.begin(isCounted);
    this.servers.begin(isCounted);
    this.haltedUntil = Number.POSITIVE_INFINITY;
    if (!isCounted) this.clockHaltedUntil = Number.POSITIVE_INFINITY;
  }

  /** Everything that is still halted continues. */
  wake(): void {
    if (!this.scripts.isOn) return;
    const hasStoodStill = this.clockHaltedUntil > this.#sim.now;
    this.#endHalt();
    if (hasStoodStill) this.thaw();
    else this.resume();
  }

  #endHalt(): void {
    this.haltedUntil = Math.min(this.haltedUntil, this.#sim.now);
    this.clockHaltedUntil = Math.min(this.clockHaltedUntil, this.#sim.now);
    this.servers.end();
    this.scripts.end();
  }

  get suspended(): boolean {
    return this.#awaited !== undefined;
  }

  resume(): void {
    const awaited = this.#awaited;
    if (awaited === undefined) return;
    this.#awaited = undefined;
    this.#sim.say(this.name, 'wakes up');
    for (const run of awaited) run();
  }

  /** Calls back when the machine is not suspended: at once or when it wakes up, but never if it crashes before. */
  whenAwake(run: () => void): void {
    if (this.#awaited === undefined) run();
    else this.#awaited.push(run);
  }

  /** Cuts the power, so that no daemon can send anything before it dies. */
  crash(): void {
    this.#up = false;
    this.#awaited = undefined;
    this.clock.release();
    this.#endHalt();
    for (const resident of this.#residents) resident.hostDies();
    this.#sim.say(this.name, 'is down');
  }

  /** Boots the machine, with a clock that starts at a new random value. */
  boot(): void {
    if (this.#up) return;
    this.#up = true;
    this.#life += 1;
    this.clock.boot(this.#random.between(1_000, 100_000));
    this.#sim.say(this.name, 'boots');
    this.start();
  }
}

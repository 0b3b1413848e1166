// Knows which runners may still be promoted next to a later master, because a whole host was paused: their own, or
// that of the leader whose lease they have. The excuse ends with that lease and its grace.
import type { Assignment, Report } from '@koi/lib/protocol/report';
import type { Observer } from '../cluster/observer.ts';
import type { Machine } from '../hosts/machine.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import type { Simulation } from '../simulation/simulation.ts';

/** Whether the host's clock has stood still so recently that its elector may believe in an old leader lease. */
export function mayLeadLate(host: Machine, now: number): boolean {
  const { leaderLease, drift } = host.times;
  return now < host.clockHaltedUntil + leaderLease * (1 + drift);
}

function mastershipOf({ times }: Machine): number {
  return (times.masterLease + times.demoteGrace) * (1 + times.drift);
}

export class PauseExcuses implements Observer {
  readonly #sim: Simulation;
  /** By the names of runners: the end of an excuse that is not due to a pause of their own host alone. */
  readonly #until = new Map<string, number>();

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  assigned({ host }: SimElector, runner: string, { lease }: Assignment): void {
    const { now } = this.#sim;
    if (lease !== undefined && mayLeadLate(host, now))
      this.#until.set(runner, now + mastershipOf(host));
  }

  /** M8: a lease does not end in maintenance, so neither does the excuse. */
  runnerReports(runner: SimRunner, { maintenance }: Report): void {
    if (maintenance && this.covers(runner))
      this.#until.set(runner.goesBy, this.#sim.now + mastershipOf(runner.host));
  }

  covers({ host, goesBy }: SimRunner): boolean {
    const ends = [
      host.haltedUntil + host.times.demoteGrace,
      host.clockHaltedUntil + mastershipOf(host),
      this.#until.get(goesBy) ?? 0,
    ];
    return this.#sim.now < Math.max(...ends);
  }
}

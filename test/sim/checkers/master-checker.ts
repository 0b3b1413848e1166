// Checks that at most one runner has something promoted at any instant, by the simulated scripts, and that the epoch
// rises whenever the role changes hands (M2, M3). After a pause of a whole host, only the earlier epoch is excused.
import type { Assignment, Report } from '@koi/lib/protocol/report';
import type { Action } from '../../../services/runner/src/core/facts/service-definition.ts';
import type { Observer } from '../cluster/observer.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { PauseExcuses } from './pause-excuses.ts';

export class MasterChecker implements Observer {
  readonly #sim: Simulation;
  /** Whether this run has only faults that must not disturb a master. */
  readonly #gentle: boolean;
  readonly #promoted = new Set<SimRunner>();
  /** The epoch of each runner's last promotion. */
  readonly #epochs = new Map<SimRunner, number>();
  readonly #excuses: PauseExcuses;
  #epoch = 0;
  #holder: string | undefined;
  #masterLost: number | undefined;
  /** Number of promotions under a new epoch after the first, on the same host or another. */
  failovers = 0;
  /** The longest time without anything promoted between two epochs. */
  longestGap = 0;

  constructor(sim: Simulation, gentle: boolean) {
    this.#sim = sim;
    this.#gentle = gentle;
    this.#excuses = new PauseExcuses(sim);
  }

  get epoch(): number {
    return this.#epoch;
  }

  assigned(elector: SimElector, runner: string, assignment: Assignment): void {
    this.#excuses.assigned(elector, runner, assignment);
  }

  runnerReports(runner: SimRunner, report: Report): void {
    this.#excuses.runnerReports(runner, report);
  }

  scriptBegins(runner: SimRunner, service: string, action: Action, epoch: number): void {
    if (action !== 'promote') return;
    this.#epochs.set(runner, epoch);
    if (epoch < this.#epoch && this.#excuses.covers(runner)) return;
    const isExcused = (one: SimRunner) =>
      (this.#epochs.get(one) ?? 0) < epoch && this.#excuses.covers(one);
    const rival = [...this.#promoted].find(
      (one) => one !== runner && one.scripts.promoted && !isExcused(one),
    );
    if (rival !== undefined) {
      const text = `${runner.name} promotes ${service} under epoch ${epoch} while ${rival.name} is promoted`;
      this.#sim.violate('at most one promoted runner', text);
    }
    if (epoch < this.#epoch || (epoch === this.#epoch && this.#holder !== runner.name)) {
      const text = `${runner.name} promotes under epoch ${epoch} after ${this.#holder} under ${this.#epoch}`;
      this.#sim.violate('epochs of different holders rise', text);
    }
    if (epoch > this.#epoch) {
      if (this.#gentle && this.#epoch > 0) {
        const text = `${this.#holder} under epoch ${this.#epoch} gave way to ${runner.name}`;
        this.#sim.violate('a change of leader disturbs no master', text);
      }
      if (this.#epoch > 0) this.failovers += 1;
      this.#epoch = epoch;
      this.#holder = runner.name;
    }
  }

  promotionChanged(runner: SimRunner): void {
    const before = this.#promoted.size;
    if (runner.scripts.promoted) this.#promoted.add(runner);
    else this.#promoted.delete(runner);
    const { now } = this.#sim;
    if (before > 0 && this.#promoted.size === 0) this.#masterLost = now;
    if (before > 0 || this.#promoted.size === 0 || this.#masterLost === undefined) return;
    this.longestGap = Math.max(this.longestGap, now - this.#masterLost);
    this.#masterLost = undefined;
  }
}

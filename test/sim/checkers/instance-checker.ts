// Checks that no group promotes a service that another group has promoted, on any host (M13). Within one group,
// master-checker.ts checks more than that.
import type { Action } from '@koi/lib/base/service-action';
import type { Observer } from '../cluster/observer.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import type { Simulation } from '../simulation/simulation.ts';

export class InstanceChecker implements Observer {
  readonly #sim: Simulation;
  /** The runners that have ever promoted something. */
  readonly #runners = new Set<SimRunner>();

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  scriptBegins(runner: SimRunner, service: string, action: Action): void {
    if (action !== 'promote') return;
    this.#runners.add(runner);
    for (const { name, group, scripts } of this.#runners) {
      if (group === runner.group || !scripts.holds(service)) continue;
      const text = `${runner.name} promotes ${service} while ${name} has it promoted`;
      this.#sim.violate('one instance in all groups', text);
    }
  }
}

// Checks that applications add at most 2 s to the failover of a database that has crashed (F8). It measures until the
// master gives its epoch back, so it suits only storms in which nothing but the applications is slow.
import type { Report } from '@koi/lib/protocol/report';
import type { Observer } from '../cluster/observer.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import type { Simulation } from '../simulation/simulation.ts';

const DELAY_MAX = 2_000;

export class FailoverDelayChecker implements Observer {
  readonly #sim: Simulation;
  /** The last epoch in which a master's database has failed. */
  #epoch = 0;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  runnerReports(runner: SimRunner, { services }: Report): void {
    const { epoch = 0, released = 0 } = runner.ownLease ?? {};
    if (epoch <= Math.max(released, this.#epoch)) return;
    const failed = services.find(
      ({ name, failure }) => failure !== '' && runner.scripts.hasAgent(name),
    );
    // A first primary that fails before its first status has no standby yet, and koi does not know it as a database.
    if (failed === undefined || (epoch === 1 && failed.data === undefined)) return;
    this.#epoch = epoch;
    this.#sim.after(DELAY_MAX, () => {
      // After a lost lease the leader waits for no release.
      const lease = runner.ownLease;
      if (lease === undefined || lease.ended || lease.released >= epoch) return;
      const text = `${runner.name} still has epoch ${epoch} ${DELAY_MAX} ms after ${failed.name} failed`;
      this.#sim.violate('no application holds up a failover', text);
    });
  }
}

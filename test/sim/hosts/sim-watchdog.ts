// Simulates koi-watchdog and its device (W1). It needs neither koi-runner nor koi-deadman, but only their files, and
// resets the host just before the end of demoteGrace.
import type { LeaseUpdate } from '../../../services/runner/src/core/facts/effect.ts';
import type { Simulation } from '../simulation/simulation.ts';
import type { Machine } from './machine.ts';

/** How long before the end of demoteGrace the timer ends, and how long the host then takes to boot. */
const EARLY = 10;
const BOOT_TAKES = 2_000;

export class SimWatchdog {
  readonly #sim: Simulation;
  readonly #host: Machine;
  #cancel = () => {};
  /** The last epoch whose takedown needs no fence. */
  #downEpoch = 0;
  resets = 0;

  constructor(sim: Simulation, host: Machine) {
    this.#sim = sim;
    this.#host = host;
  }

  /** Sets the timer by the files. `isWatching`: whether they name a promoted service. */
  follow({ epoch, end, demoteGrace, maintenance, isDown }: LeaseUpdate, isWatching: boolean): void {
    this.#cancel();
    if (isDown) this.#downEpoch = epoch;
    if (!isWatching || maintenance || epoch === this.#downEpoch) return;
    this.#cancel = this.#host.clock.wait(end + demoteGrace - EARLY, 0, () => this.#reset());
  }

  #reset(): void {
    const host = this.#host;
    this.#sim.say(host.name, 'is reset by its watchdog');
    this.resets += 1;
    host.crash();
    this.#sim.after(BOOT_TAKES, () => host.boot());
  }
}

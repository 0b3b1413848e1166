// The hosts of a mirrored disk, and the link between them. Checks that no confirmed commit is lost (D16).
import type { Network } from '../network/network.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { type MirrorMachine, type MirrorWorld, SimMirror } from './sim-mirror.ts';

export class MirrorPair implements MirrorWorld {
  /** By the names of their runners. */
  readonly mirrors = new Map<string, SimMirror>();
  /** Whether the link of the mirror is broken, even if koi's own messages arrive. */
  isBroken = false;
  readonly sim: Simulation;
  readonly #network: Network;
  /** The position of each confirmed commit, by its place on the disk. */
  readonly #confirmed = new Map<number, string>();

  constructor(sim: Simulation, network: Network) {
    this.sim = sim;
    this.#network = network;
  }

  add(name: string, machine: MirrorMachine): SimMirror {
    const mirror = new SimMirror(name, machine, this);
    this.mirrors.set(name, mirror);
    return mirror;
  }

  standbyOf(primary: SimMirror): SimMirror | undefined {
    const standby = [...this.mirrors.values()].find((one) => one.follows(primary));
    if (standby === undefined || this.isBroken) return undefined;
    const [from, to] = [primary.machine.name, standby.machine.name];
    return this.#network.stops(from, to) || this.#network.stops(to, from) ? undefined : standby;
  }

  confirm({ name, records, position }: SimMirror): void {
    const earlier = this.#confirmed.get(records.length - 1);
    if (earlier !== undefined)
      this.sim.violate('no confirmed commit is lost', `${name} has overwritten ${earlier}`);
    this.#confirmed.set(records.length - 1, position);
  }

  checkPromotion({ name, records }: SimMirror): void {
    const lost = [...this.#confirmed].find(([place, record]) => records[place] !== record);
    if (lost !== undefined)
      this.sim.violate('no confirmed commit is lost', `${name} is promoted without ${lost[1]}`);
  }
}

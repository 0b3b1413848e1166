// Keeps the network cuts of a story, so that a later command can end them by name. It also delays and breaks streams.
import type { Cluster } from '../cluster/cluster.ts';
import type { SimProcess } from '../simulation/sim-process.ts';

/** A story does not count whether its faults had an effect. */
const unfelt = () => {};

export class CutBook {
  readonly #cluster: Cluster;
  readonly #mends = new Map<string, () => void>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Cuts one direction. */
  cut(from: string, to: string): void {
    const direction = `${from} ${to}`;
    if (this.#mends.has(direction)) return;
    this.#mends.set(direction, this.#cluster.network.cut(from, to, unfelt));
  }

  cutBoth(one: string, other: string): void {
    this.cut(one, other);
    this.cut(other, one);
  }

  cutOff(name: string): void {
    for (const host of this.#cluster.hosts) if (host.name !== name) this.cutBoth(name, host.name);
  }

  mend(from: string, to: string): void {
    const direction = `${from} ${to}`;
    this.#mends.get(direction)?.();
    this.#mends.delete(direction);
  }

  mendAll(): void {
    for (const mend of this.#mends.values()) mend();
    this.#mends.clear();
  }

  /** Delays everything on the open streams of one direction for `duration`, and then delivers it in order. */
  delay(from: string, to: string, duration: number): void {
    const { sim, connections } = this.#cluster;
    const until = sim.now + duration;
    for (const connection of connections) {
      const { client, server } = connection;
      const one = client.station.name;
      const other = server.station.name;
      if (one === from && other === to) connection.stall(true, until, unfelt);
      if (one === to && other === from) connection.stall(false, until, unfelt);
    }
  }

  /** Breaks the stream that one process has opened to the other. Both notice. */
  breakStream(from: SimProcess, to: SimProcess): boolean {
    const found = this.#cluster.connections.find(
      ({ client, server }) => client.process === from && server.process === to,
    );
    found?.snap(true, true);
    return found !== undefined;
  }
}

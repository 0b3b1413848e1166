// Checks that every primary has the commits that those of earlier epochs confirm, before its promotion or after it
// (I10, I11).
import type { Simulation } from '../simulation/simulation.ts';
import type { RecordTree } from './record-tree.ts';
import { SetBackDisks } from './set-back-disks.ts';

interface Primary {
  readonly name: string;
  readonly epoch: number;
}

export class ConfirmedCommits {
  readonly setBack: SetBackDisks;
  readonly #sim: Simulation;
  readonly #tree: RecordTree;
  /** The last confirmed record of each history that any primary had. */
  #last: number[] = [];
  /** The primary with the highest epoch so far, and the last record that it had at its promotion. */
  #newest = { name: '', epoch: 0, end: 0 };

  constructor(sim: Simulation, tree: RecordTree) {
    this.#sim = sim;
    this.#tree = tree;
    this.setBack = new SetBackDisks(tree);
  }

  add({ name, epoch }: Primary, record: number): void {
    const newest = this.#newest;
    if (epoch < newest.epoch && !this.#tree.has(newest.end, record)) {
      const text = `${name} confirms ${this.#tree.describe(record)}, which ${newest.name} lacks`;
      this.#sim.violate('no confirmed commit is lost', text);
    }
    this.#last = [...this.#last.filter((one) => !this.#tree.has(record, one)), record];
  }

  /** Only the commits that one of these histories has are still promised. */
  giveUpAfter(...ends: readonly number[]): void {
    this.#last = this.#last.flatMap((record) => ends.map((end) => this.#tree.common(end, record)));
  }

  /** A server begins to take writes after this record. If a pause has made it too late, it must confirm none. */
  check({ name, epoch }: Primary, end: number): void {
    if (epoch < this.#newest.epoch) return;
    this.#newest = { name, epoch, end };
    const tree = this.#tree;
    const lost = this.#last.find((record) => !tree.has(end, record));
    if (lost === undefined) return;
    if (this.setBack.excuses(end)) {
      this.giveUpAfter(end);
      return;
    }
    const text = `${name} takes writes without ${tree.describe(lost)}`;
    this.#sim.violate('no confirmed commit is lost', text);
  }
}

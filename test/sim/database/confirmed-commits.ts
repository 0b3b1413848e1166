// Checks that every primary has the commits that earlier ones have confirmed (I10).
import type { Simulation } from '../simulation/simulation.ts';
import type { RecordTree } from './record-tree.ts';
import { SetBackDisks } from './set-back-disks.ts';

export class ConfirmedCommits {
  readonly setBack: SetBackDisks;
  readonly #sim: Simulation;
  readonly #tree: RecordTree;
  /** The last confirmed record of each history that any primary had. */
  #last: number[] = [];

  constructor(sim: Simulation, tree: RecordTree) {
    this.#sim = sim;
    this.#tree = tree;
    this.setBack = new SetBackDisks(tree);
  }

  add(record: number): void {
    this.#last = [...this.#last.filter((one) => !this.#tree.has(record, one)), record];
  }

  /** Only the commits that one of these histories has are still promised. */
  giveUpAfter(...ends: readonly number[]): void {
    this.#last = this.#last.flatMap((record) => ends.map((end) => this.#tree.common(end, record)));
  }

  /** A server begins to take writes after this record. */
  check(name: string, end: number): void {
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

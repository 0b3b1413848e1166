// Keeps the disks that were set back, until their hosts have the lost records again. D9 protects these records only
// while the electors remember the hosts' reports, so this also tells which losses are outside the assumptions.
import type { RecordTree } from './record-tree.ts';

interface SetBack {
  /** The last record before the disk was set back. */
  readonly had: number;
  /** Whether a majority of the electors runs, of which none has heard the host's last report. */
  readonly isForgotten: () => boolean;
  wasForgotten: boolean;
}

export class SetBackDisks {
  readonly #tree: RecordTree;
  readonly #open = new Map<string, SetBack>();

  constructor(tree: RecordTree) {
    this.#tree = tree;
  }

  get isEmpty(): boolean {
    return this.#open.size === 0;
  }

  add(host: string, had: number, isForgotten: () => boolean): void {
    this.#open.set(host, { had, isForgotten, wasForgotten: false });
  }

  /** Call it often, with the last record on a host's disk. */
  look(host: string, disk: number): void {
    const open = this.#open.get(host);
    if (open === undefined) return;
    open.wasForgotten ||= open.isForgotten();
    if (this.#tree.depthOf(disk) >= this.#tree.depthOf(open.had)) this.#open.delete(host);
  }

  /** Whether a primary that ends with this record may lack commits, since the electors have forgotten too much. */
  excuses(end: number): boolean {
    return [...this.#open.values()].some(
      ({ had, wasForgotten }) => wasForgotten && !this.#tree.has(end, had),
    );
  }
}

// All records that any simulated server has ever written, as a tree. Each promotion starts a branch with the number of
// a history. Two branches have the same number if somebody has promoted a server by hand.
import type { Position } from '../../../services/agent/src/core/facts/position.ts';
import { otherFork } from '../../../services/agent/src/postgresql/core/wal-names.ts';

/** A record is a number: its branch times this, plus how many records come before it. */
const BRANCH = 1_000_000;

/** The bytes of a record. So a standby that lacks 32 of them is far behind. */
export const RECORD_BYTES = 512n * 1024n;

/** The record with which every database begins. */
export const ROOT = 1;

interface Branch {
  readonly history: number;
  /** The last record before it. */
  readonly parent: number;
}

const TRUNK: Branch = { history: 1, parent: 0 };

export class RecordTree {
  /** How much a record adds to an offset. */
  readonly recordSize: bigint;
  readonly #branches = [TRUNK];

  constructor(recordSize: bigint) {
    this.recordSize = recordSize;
  }

  /** Returns the first record of a new branch. Each further one is the next number. */
  branch(parent: number, history: number): number {
    this.#branches.push({ history, parent });
    return (this.#branches.length - 1) * BRANCH + this.depthOf(parent) + 1;
  }

  #branchOf(record: number): Branch {
    return this.#branches[Math.floor(record / BRANCH)] ?? TRUNK;
  }

  depthOf(record: number): number {
    return record % BRANCH;
  }

  historyOf(record: number): number {
    return this.#branchOf(record).history;
  }

  /** Where a record ends. */
  positionOf(record: number): Position {
    return {
      history: this.historyOf(record),
      offset: BigInt(this.depthOf(record)) * this.recordSize,
    };
  }

  /** For traces: the history, and the number of records. */
  describe(record: number): string {
    return `${this.historyOf(record)}/${this.depthOf(record)}`;
  }

  /** The last record before the history of this one; undefined in the first history. */
  forkOf(record: number): number | undefined {
    return this.historyOf(record) === 1 ? undefined : this.#branchOf(record).parent;
  }

  /** The record at this depth on the way to an end; the end itself if that is nearer. */
  at(end: number, depth: number): number {
    let last = end;
    while (depth > 0 && depth <= this.depthOf(this.#branchOf(last).parent)) {
      last = this.#branchOf(last).parent;
    }
    return last - Math.max(0, this.depthOf(last) - depth);
  }

  /** Whether a history that ends with one record has another one. */
  has(end: number, record: number): boolean {
    return this.at(end, this.depthOf(record)) === record;
  }

  /** The same by numbers alone, as a server has to judge it. */
  hasPosition(end: number, { history, offset }: Position): boolean {
    const found = this.positionOf(this.at(end, Number(offset / this.recordSize)));
    return found.history === history && found.offset === offset;
  }

  /** Whether the history files show that a record's branch only shares its number with one on the way to an end. */
  isOtherTimeline(end: number, record: number): boolean {
    const fork = this.#endsOf(record).at(-2);
    return otherFork(this.historyOf(record), fork, this.#endsOf(end)) !== undefined;
  }

  #endsOf(end: number | undefined): readonly Position[] {
    return end === undefined ? [] : [...this.#endsOf(this.forkOf(end)), this.positionOf(end)];
  }

  /** The last record that two histories share. */
  common(one: number, other: number): number {
    let last = other;
    while (!this.has(one, last)) last = this.at(last, this.depthOf(last) - 1);
    return last;
  }
}

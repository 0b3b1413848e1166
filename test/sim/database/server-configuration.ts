// The settings of a simulated server that koi changes. What its files say comes into force some time after a reload,
// and never while they have a mistake.

import type {
  Source,
  SynchronousStandbys,
} from '../../../services/agent/src/core/synchronous/facts/snapshot.ts';
import type { Random } from '../simulation/random.ts';

export const NOBODY: SynchronousStandbys = { needed: 0, hosts: [] };

/** How long a reload takes, and how long new synchronous standbys take if the server is busy. */
const RELOADS = 20;
const BUSY = 3_000;
const BUSY_SHARE = 0.2;

interface Settings {
  synchronousStandbys: SynchronousStandbys;
  source: Source | undefined;
}

interface Timers {
  readonly isCalm: boolean;
  after(delay: number, run: () => void): void;
}

export class ServerConfiguration {
  readonly wanted: Settings = { synchronousStandbys: NOBODY, source: undefined };
  inForce: Settings = { ...this.wanted };
  hasMistake = false;
  /** Set by a story: new synchronous standbys always take the longest time. */
  isBusy = false;
  readonly #timers: Timers;
  readonly #random: Random;
  readonly #onChange: () => void;

  /** `onChange` is called when other synchronous standbys have come into force. */
  constructor(timers: Timers, random: Random, onChange: () => void) {
    this.#timers = timers;
    this.#random = random;
    this.#onChange = onChange;
  }

  /** The synchronous standbys of the files; undefined if others are still in force. */
  get settled(): SynchronousStandbys | undefined {
    const { synchronousStandbys } = this.wanted;
    return synchronousStandbys === this.inForce.synchronousStandbys
      ? synchronousStandbys
      : undefined;
  }

  /** At the server's start. */
  load(): void {
    this.inForce = { ...this.wanted };
  }

  reload(): void {
    if (this.hasMistake) return;
    const { inForce } = this;
    const { synchronousStandbys, source } = this.wanted;
    const takes = this.#random.between(0, RELOADS);
    this.#timers.after(takes, () => {
      if (this.wanted.source === source) inForce.source = source;
    });
    if (synchronousStandbys === inForce.synchronousStandbys) return;
    const isBusy = !this.#timers.isCalm && this.#random.chance(BUSY_SHARE);
    const more = isBusy ? this.#random.between(0, BUSY) : 0;
    this.#timers.after(takes + (this.isBusy ? BUSY : more), () => {
      if (this.wanted.synchronousStandbys !== synchronousStandbys || this.settled !== undefined)
        return;
      inForce.synchronousStandbys = synchronousStandbys;
      this.#onChange();
    });
  }
}

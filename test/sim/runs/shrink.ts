// Searches for a smaller run that still breaks the same promise: fewer faults and orders (by delta debugging), fewer
// permanent disturbances, and a shorter storm.

import type { Observer } from '../cluster/observer.ts';
import { countStrikes, type Excerpt, TROUBLES } from '../plan/run-excerpt.ts';
import { promiseOf } from '../simulation/promises.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { type Result, simulate } from './simulate.ts';

/** The most runs that a search may take. */
export const SHRINK_RUNS_MAX = 400;

/** How often to shorten the storm. Each step halves the part that may still be unnecessary. */
const SHORTENINGS = 8;

/** The result of a search. */
export interface Shrunk {
  /** The broken promise of the whole run; undefined if it broke none and there is nothing to shrink. */
  readonly violation: string | undefined;
  readonly excerpt: Excerpt;
  /** The faults and orders in the whole run before the promise was broken. */
  readonly taken: readonly string[];
  /** Number of runs that the search took. */
  readonly runs: number;
}

export interface ShrinkOptions {
  /** The part of the run from which to start; absent for the whole run. */
  readonly excerpt?: Excerpt;
  readonly alsoWatch?: (sim: Simulation) => Observer;
  readonly runsMax?: number;
}

/** Shrinks the run of one seed. */
export function shrink(seed: number, options: ShrinkOptions = {}): Shrunk {
  return new Search(seed, options).result();
}

class Search {
  readonly #seed: number;
  readonly #options: ShrinkOptions;
  readonly #runsMax: number;
  readonly #whole: Result;
  #best: Excerpt;
  #runs = 0;

  constructor(seed: number, options: ShrinkOptions) {
    this.#seed = seed;
    this.#options = options;
    this.#runsMax = options.runsMax ?? SHRINK_RUNS_MAX;
    const { excerpt = {} } = options;
    this.#whole = this.#run(excerpt);
    this.#best = { ...excerpt, only: this.#whole.taken };
  }

  result(): Shrunk {
    const { violation, taken } = this.#whole;
    if (violation !== undefined) {
      this.#leaveOut();
      this.#calm();
      this.#shorten();
      // Without some of the disturbances, further faults may be unnecessary.
      this.#leaveOut();
    }
    return { violation, excerpt: this.#best, taken, runs: this.#runs };
  }

  #run(excerpt: Excerpt): Result {
    this.#runs += 1;
    const { alsoWatch } = this.#options;
    return simulate(this.#seed, { traced: false, excerpt, ...(alsoWatch && { alsoWatch }) });
  }

  /** Accepts a smaller part of the run if it breaks the same promise. */
  #try(excerpt: Excerpt): boolean {
    if (this.#runs >= this.#runsMax) return false;
    const { violation } = this.#run(excerpt);
    if (violation === undefined || nameOf(violation) !== nameOf(this.#whole.violation))
      return false;
    this.#best = excerpt;
    return true;
  }

  /** Leaves out smaller and smaller groups of the remaining faults, down to single ones (Zeller's ddmin). */
  #leaveOut(): void {
    let size = Math.ceil((this.#best.only?.length ?? 0) / 2);
    while (size >= 1 && this.#runs < this.#runsMax) {
      const before = this.#best.only?.length ?? 0;
      let at = 0;
      while (at < (this.#best.only?.length ?? 0) && this.#runs < this.#runsMax) {
        const only = this.#best.only?.toSpliced(at, size) ?? [];
        if (!this.#try({ ...this.#best, only })) at += size;
      }
      const after = this.#best.only?.length ?? 0;
      // Repeats the pass over single faults until none of them can be left out.
      if (size > 1) size = Math.ceil(size / 2);
      else if (after === before) return;
    }
  }

  #calm(): void {
    for (const trouble of TROUBLES) {
      const without = this.#best.without ?? [];
      if (!without.includes(trouble)) this.#try({ ...this.#best, without: [...without, trouble] });
    }
  }

  /** Searches for the shortest sufficient storm by bisection. */
  #shorten(): void {
    let needed = 0;
    let enough = Math.ceil(this.#best.stormLasts ?? this.#whole.shape.stormLasts);
    for (let count = 0; count < SHORTENINGS && enough - needed > 1; count += 1) {
      const half = Math.floor((needed + enough) / 2);
      if (this.#try({ ...this.#best, stormLasts: half })) enough = half;
      else needed = half;
    }
  }
}

/** The property that must stay the same: the broken promise, or the kind of program error. */
function nameOf(violation: string | undefined): string | undefined {
  return violation && (promiseOf(violation) ?? violation.split(':')[0]);
}

/** Describes the result for people. */
export function describeShrunk({ violation, excerpt, taken, runs }: Shrunk): readonly string[] {
  if (violation === undefined) return ['every promise is kept: there is nothing to shrink'];
  const { only = [] } = excerpt;
  const strikes = countStrikes(only);
  const orders = only.length - countStrikes(only);
  const strikesOfAll = countStrikes(taken);
  const ordersOfAll = taken.length - countStrikes(taken);
  const bound = runs >= SHRINK_RUNS_MAX ? ', which is the bound' : '';
  return [
    violation,
    `left: ${strikes} of ${strikesOfAll} strikes, ${orders} of ${ordersOfAll} orders, ` +
      `after ${runs} runs${bound}`,
  ];
}

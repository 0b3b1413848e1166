// Adds up how often many runs had something that only some seeds draw, such as calm periods, unusual protocol times
// and rare faults.
import type { Result } from './simulate.ts';

const KEYS = [
  'frozen',
  'halted',
  'resumed',
  'distant',
  'timesChanged',
  'calm',
  'powerCuts',
  'commits',
  'acts',
  'trials',
] as const;

export class RarityTally {
  readonly #sums = {
    frozen: 0,
    halted: 0,
    resumed: 0,
    distant: 0,
    timesChanged: 0,
    calm: 0,
    powerCuts: 0,
    commits: 0,
    acts: 0,
    trials: 0,
  };
  /** Simulated milliseconds of the runs in which commits were confirmed, and of those with a power cut. */
  readonly #database = { all: 0, cut: 0 };
  readonly #runs = { calm: 0, otherTimes: 0, alone: 0, four: 0 };

  add({ rarities, shape, simulated }: Pick<Result, 'rarities' | 'shape' | 'simulated'>): void {
    for (const key of KEYS) this.#sums[key] += rarities[key];
    if (rarities.commits > 0) this.#database.all += simulated;
    if (rarities.commits > 0 && rarities.powerCuts > 0) this.#database.cut += simulated;
    if (rarities.calm > 0) this.#runs.calm += 1;
    if (shape.preset === undefined) this.#runs.otherTimes += 1;
    if (shape.electors === 1) this.#runs.alone += 1;
    if (shape.electors === 4) this.#runs.four += 1;
  }

  get lines(): readonly string[] {
    const { frozen, distant, timesChanged, calm, powerCuts, commits, acts, trials } = this.#sums;
    const { all, cut } = this.#database;
    const runs = this.#runs;
    return [
      `${frozen} hosts frozen with their clocks, ${distant} far away for a while, ` +
        `${timesChanged} changes of the protocol's times without maintenance`,
      `${inHours(calm)} cluster-hours of calm in ${runs.calm} runs; ` +
        `${runs.otherTimes} runs with times of their own, ${runs.four} with four electors, ` +
        `${runs.alone} with one`,
      `${commits} commits confirmed in ${inHours(all)} cluster-hours; ` +
        `${powerCuts} power cuts of all hosts, in ${inHours(cut)} of these hours`,
      `${acts} acts of an administrator on a database; ${trials} single failures after READY`,
      `${this.#sums.halted} pauses of a whole host with its database`,
      `${this.#sums.resumed} suspended primaries have continued`,
    ];
  }
}

function inHours(milliseconds: number): string {
  return (milliseconds / 3_600_000).toFixed(2);
}

// Summarizes many runs: how much was simulated and how fast, which promises were broken, and how long failovers took
// without any other fault.
import type { LoneFailover } from '../faults/lone-failovers.ts';
import { RarityTally } from './rarity-tally.ts';
import { replayCommand } from './replay-command.ts';
import type { Result } from './simulate.ts';

/** The result of a run as reported by a worker. */
export interface Summary extends Omit<Result, 'trace' | 'taken'> {
  /** Processor time of the run, in milliseconds. */
  readonly cost: number;
}

type Preset = 'default' | 'fast';

interface Measured extends LoneFailover {
  readonly seed: number;
  readonly preset: Preset;
}

const PRESETS: readonly Preset[] = ['default', 'fast'];

/** The number of electors and runners in the clusters whose simulation speed is printed. */
const REFERENCE_SIZE = 3;

export class Tally {
  #runs = 0;
  #simulated = 0;
  readonly #reference = { runs: 0, simulated: 0, cost: 0 };
  #strikes = 0;
  #effective = 0;
  #aimed = 0;
  #disturbed = 0;
  #failovers = 0;
  #terms = 0;
  #orders = 0;
  readonly #rarities = new RarityTally();
  readonly #lone: Measured[] = [];
  readonly #broken: string[] = [];
  #deaths = 0;

  /** Number of violations and of workers that died. */
  get failures(): number {
    return this.#broken.length + this.#deaths;
  }

  /** Simulated cluster-hours. */
  get hours(): number {
    return this.#simulated / 3_600_000;
  }

  /** Adds a run. Returns the lines to print at once. */
  add(summary: Summary): readonly string[] {
    const { seed, shape, simulated, violation, cost } = summary;
    this.#runs += 1;
    this.#simulated += simulated;
    this.#strikes += summary.strikes;
    this.#effective += summary.effective;
    this.#aimed += summary.aimed;
    this.#disturbed += summary.disturbed;
    this.#failovers += summary.failovers;
    this.#terms += summary.terms;
    this.#orders += summary.orders;
    this.#rarities.add(summary);
    const { electors, runners, preset, stormy } = shape;
    if (preset !== undefined) {
      for (const one of summary.loneFailovers) this.#lone.push({ ...one, seed, preset });
    }
    const usual = electors === REFERENCE_SIZE && runners === REFERENCE_SIZE;
    if (usual && preset === 'default' && stormy) {
      this.#reference.runs += 1;
      this.#reference.simulated += simulated;
      this.#reference.cost += cost;
    }
    if (violation === undefined) return [];
    this.#broken.push(violation);
    return [`seed ${seed}: ${violation}`, `  ${replayCommand(seed)}`];
  }

  /** Adds a worker that died while running a seed. Returns the lines to print at once. */
  addDeath(how: string, seed: number): readonly string[] {
    this.#deaths += 1;
    return [`seed ${seed}: its worker died (${how})`, `  ${replayCommand(seed)}`];
  }

  /** One line with the progress so far. */
  get progress(): string {
    return `${this.#runs} runs, ${this.hours.toFixed(2)} cluster-hours, ${this.failures} failures`;
  }

  /** The whole summary, for a campaign of this length and number of workers. */
  lines(seconds: number, workers: number): readonly string[] {
    const { runs, simulated, cost } = this.#reference;
    const speed = Math.round(this.#simulated / 1_000 / seconds / workers);
    const lines = [
      `${this.#runs} runs, ${this.hours.toFixed(2)} cluster-hours in ${seconds.toFixed(0)} s, ` +
        `${speed} simulated seconds a second and worker`,
    ];
    if (runs > 0) {
      lines.push(
        `speed, ${REFERENCE_SIZE} electors + ${REFERENCE_SIZE} runners, default times: ` +
          `${Math.round(simulated / cost)} simulated seconds a second and core (${runs} runs)`,
      );
    }
    lines.push(
      `${this.#strikes} strikes, ${this.#effective} effective, ${this.#share} of these aimed at the ` +
        `present leader or master; ${this.#disturbed} messages held up`,
      `${this.#terms} leaderships, ${this.#failovers} failovers, ${this.#orders} orders answered, ` +
        `${this.#broken.length} violations`,
      ...this.#rarities.lines,
    );
    if (this.#deaths > 0) lines.push(`${this.#deaths} workers died`);
    return [...lines, ...this.#loneLines()];
  }

  get #share(): string {
    return this.#effective === 0
      ? '0 %'
      : `${((100 * this.#aimed) / this.#effective).toFixed(1)} %`;
  }

  #loneLines(): readonly string[] {
    if (this.#lone.length === 0) return [];
    const worst = PRESETS.flatMap((preset) => {
      const most = slowest(this.#lone.filter((one) => one.preset === preset));
      return most === undefined ? [] : `${preset} ${inSeconds(most)} (seed ${most.seed})`;
    });
    const groups = PRESETS.flatMap((preset) =>
      [false, true].flatMap((ledToo) => {
        const group = this.#lone.filter((one) => one.preset === preset && one.ledToo === ledToo);
        const middle = median(group);
        const most = slowest(group);
        if (middle === undefined || most === undefined) return [];
        const who = ledToo ? 'leader and master on one host' : "master's host";
        const times = `${middle.took.toFixed(0)} / ${most.took.toFixed(0)} ms`;
        return `  ${preset}, ${who}: ${times} (p50 / max of ${group.length})`;
      }),
    );
    return [`worst failover with no other fault: ${worst.join(', ')}`, ...groups];
  }
}

function inSeconds({ took }: Measured): string {
  return `${(took / 1_000).toFixed(2)} s`;
}

function slowest(group: readonly Measured[]): Measured | undefined {
  return group.toSorted((one, other) => other.took - one.took)[0];
}

/** The middle value; with an even number, the slower one of the two. */
function median(group: readonly Measured[]): Measured | undefined {
  return group.toSorted((one, other) => one.took - other.took)[Math.floor(group.length / 2)];
}

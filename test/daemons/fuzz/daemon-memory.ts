// Measures the memory of real daemons during a run, after a warm-up and at the end.
import { readFileSync } from 'node:fs';
import { hostProcesses } from '../cluster/host-processes.ts';

const MEBIBYTE = 1024 * 1024;

/** How much the memory of a daemon may grow after the warm-up, in MiB. */
export const GROWTH_MAX = 32;

/** The shares of the run after which it has warmed up, and is nearly over. */
const WARM = 0.3;
const END = 0.85;

/** The memory of one daemon, in MiB. */
export interface MemoryFigure {
  readonly daemon: string;
  readonly warm: number;
  readonly end: number;
}

export class DaemonMemory {
  readonly #samples = new Map<string, number[]>();
  readonly #ids: ReadonlyMap<string, number>;

  /** `names`: the hosts of the cluster. */
  constructor(cluster: string, names: readonly string[]) {
    const ids = new Map<string, number>();
    for (const name of names) {
      for (const id of hostProcesses(cluster, name)) {
        // The daemon's name in its command line.
        const program = /^koi-(elector|runner)(?![\w.-])/.exec(commandOf(id))?.[1];
        if (program !== undefined) ids.set(`${program} ${name}`, id);
      }
    }
    this.#ids = ids;
  }

  get ids(): readonly number[] {
    return [...this.#ids.values()];
  }

  look(): void {
    for (const [daemon, id] of this.#ids) {
      const size = residentSize(id);
      if (size === undefined) continue;
      const samples = this.#samples.get(daemon) ?? [];
      samples.push(size);
      this.#samples.set(daemon, samples);
    }
  }

  figures(): readonly MemoryFigure[] {
    return [...this.#samples].map(([daemon, samples]) => {
      const warm = samples.slice(Math.floor(samples.length * WARM), Math.ceil(samples.length / 2));
      return {
        daemon,
        warm: median(warm),
        end: median(samples.slice(Math.floor(samples.length * END))),
      };
    });
  }

  /** Finds daemons that have grown too much, as sentences. */
  leaks(): readonly string[] {
    return this.figures()
      .filter(({ warm, end }) => end > warm + GROWTH_MAX)
      .map(({ daemon, warm, end }) => `${daemon} has grown from ${warm} to ${end} MiB`);
  }
}

function commandOf(id: number): string {
  try {
    return readFileSync(`/proc/${id}/cmdline`, 'latin1');
  } catch {
    return '';
  }
}

function residentSize(id: number): number | undefined {
  try {
    const pages = Number(readFileSync(`/proc/${id}/statm`, 'latin1').split(' ')[1]);
    return (pages * 4_096) / MEBIBYTE;
  } catch {
    return undefined;
  }
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((one, other) => one - other);
  return Math.round(sorted[Math.floor(sorted.length / 2)] ?? 0);
}

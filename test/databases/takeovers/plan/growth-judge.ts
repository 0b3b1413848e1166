// Judges whether koi's processes grow in memory or open files during a long run.
import type { Incident } from './week-judge.ts';

export const PROGRAMS = ['koi-elector', 'koi-runner', 'koi-deadman', 'koi-agent'] as const;

export interface ProcessSize {
  readonly host: string;
  readonly program: (typeof PROGRAMS)[number];
  readonly id: number;
  /** In MB. */
  readonly memory: number;
  readonly files: number;
  /** The bytes of Node's live objects. They help to find the cause of growth. */
  readonly heap?: number | undefined;
}

/** All processes at one moment. */
export type Reading = readonly ProcessSize[];

/** A heap grows in steps, and a host's role decides about a few connections. */
const TOLERATED = { memory: 3, files: 2 };

/** Two for each quarter of the run. */
const READINGS_MIN = 8;

interface Growth {
  /** A line for each process, also if it has not grown. */
  readonly figures: readonly string[];
  readonly harm: readonly Incident[];
}

/**
 * Compares the last quarter of the readings with the second one, since heaps warm up in the first. Only the lowest
 * value of a quarter counts: garbage and a script's pipes come and go, but a leak raises the floor.
 */
export function judgeGrowth(hosts: readonly string[], readings: readonly Reading[]): Growth {
  if (readings.length < READINGS_MIN)
    return {
      figures: [],
      harm: [{ kind: 'unfinished', text: 'too few readings to judge growth' }],
    };
  const quarter = Math.floor(readings.length / 4);
  const all = hosts.flatMap((host) =>
    PROGRAMS.map((program): Growth => {
      const sizes = lastingProcess(readings.slice(quarter), host, program);
      if (sizes === undefined) {
        const text = `${program} was restarted or absent, which would hide a leak`;
        return { figures: [], harm: [{ kind: 'unfinished', host, text }] };
      }
      const [warm, last] = [floorOf(sizes.slice(0, quarter)), floorOf(sizes.slice(-quarter))];
      const memory = `${warm.memory.toFixed(1)} to ${last.memory.toFixed(1)} MB`;
      const text = `${program} went from ${memory}, and from ${warm.files} to ${last.files} open files`;
      const hasGrown =
        last.memory - warm.memory > TOLERATED.memory || last.files - warm.files > TOLERATED.files;
      return {
        figures: [`${host}: ${text}`],
        harm: hasGrown ? [{ kind: 'growth', host, text }] : [],
      };
    }),
  );
  return { figures: all.flatMap((one) => one.figures), harm: all.flatMap((one) => one.harm) };
}

/** The sizes of the process that is in all readings. A child that it has just forked has the same name. */
function lastingProcess(readings: readonly Reading[], host: string, program: string) {
  const own = readings.flat().filter((one) => one.host === host && one.program === program);
  return [...Map.groupBy(own, ({ id }) => id).values()].find(
    ({ length }) => length === readings.length,
  );
}

function floorOf(sizes: readonly ProcessSize[]) {
  return {
    memory: Math.min(...sizes.map(({ memory }) => memory)),
    files: Math.min(...sizes.map(({ files }) => files)),
  };
}

// Tells where the time of a test run went: a few lines for its summary, and a table of every file and test.
import type { Duration } from '@koi/lib/base/time';
import { hasFile, type Part } from './parts.ts';
import type { LaneRun } from './suite.ts';

const SLOWEST_MAX = 5;

/** Each lane with its parts and its slowest files. A lane runs several files at a time, so its parts add up to more. */
export function describeTimes(runs: readonly LaneRun[], parts: readonly Part[]): readonly string[] {
  return runs.flatMap(({ lane, duration, files }) => {
    const ofParts = parts
      .filter((part) => part.lane.name === lane)
      .map((part) => {
        const own = files.filter(({ file }) => hasFile(part, file));
        const sum = own.reduce((before, one) => before + one.duration, 0);
        return `${inMinutes(sum)}   part ${part.name}, as the sum of its files`;
      });
    const slowest = files
      .toSorted((one, other) => other.duration - one.duration)
      .slice(0, SLOWEST_MAX)
      .map((one) => `${inMinutes(one.duration)}     ${one.file}`);
    return [`${inMinutes(duration)} ${lane}`, ...ofParts, ...slowest];
  });
}

/** Lines with tabs. The line of a whole file, which includes its hooks, has no title. */
export function tableOfTimes(runs: readonly LaneRun[]): string {
  const rows = runs.flatMap(({ lane, files, results }) =>
    [...files.map((one) => ({ ...one, title: '' })), ...results].flatMap(
      ({ duration, file, title }) =>
        duration === undefined ? [] : [[Math.round(duration), lane, file, title].join('\t')],
    ),
  );
  return ['milliseconds\tlane\tfile\ttest', ...rows, ''].join('\n');
}

function inMinutes(duration: Duration): string {
  const seconds = Math.round(duration / 1_000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`.padStart(5);
}

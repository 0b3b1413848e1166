// Tells where the time of a test run went: a few lines for its summary, and for each part a table of its tests.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { BatchRun } from './suite.ts';

export const TIMES = 'dist/test-times';

const SLOWEST_MAX = 3;

/** Each part with its slowest files. */
export function describeTimes(runs: readonly BatchRun[]): readonly string[] {
  return [...Map.groupBy(runs, ({ part }) => part)].flatMap(([part, own]) => {
    const sum = own.reduce((before, { duration }) => before + duration, 0);
    const slowest = own
      .flatMap(({ files }) => files)
      .toSorted((one, other) => other.duration - one.duration)
      .slice(0, SLOWEST_MAX)
      .map(({ duration, file }) => `${inMinutes(duration)}   ${file}`);
    return [`${inMinutes(sum)} ${part}`, ...slowest];
  });
}

/** The line of a whole file, which includes its hooks, has no title. */
export function writeTimes(runs: readonly BatchRun[]): void {
  mkdirSync(TIMES, { recursive: true });
  for (const [part, own] of Map.groupBy(runs, (run) => run.part)) {
    const rows = own
      .flatMap(({ files, results }) => [...files.map((one) => ({ ...one, title: '' })), ...results])
      .flatMap(({ duration, file, title }) =>
        duration === undefined ? [] : [`${Math.round(duration)}\t${file}\t${title}\n`],
      );
    writeFileSync(join(TIMES, `${part}.tsv`), `milliseconds\tfile\ttest\n${rows.join('')}`);
  }
}

function inMinutes(duration: Duration): string {
  const seconds = Math.round(duration / 1_000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`.padStart(5);
}

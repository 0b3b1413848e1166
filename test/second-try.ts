// Decides which failed test files run a second time. second-tries.txt lists the tests that may.
import { readFileSync } from 'node:fs';
import { isFailure, type Result } from './results.ts';

/** The lines of second-tries.txt: `FILE` or `FILE: TITLE`. */
export function readSecondTries(): readonly string[] {
  return readFileSync(new URL('second-tries.txt', import.meta.url), 'utf8')
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
}

/**
 * The files in which every failure is a missed deadline of a listed test. A whole file runs again, since its
 * tests often build on each other. It runs without the setting of a variant, so a variant gets no second try.
 */
export function filesToRetry(
  results: readonly Result[],
  listed: readonly string[],
): readonly string[] {
  const mayRetry = ({ file, title, outcome, variant }: Result) =>
    outcome === 'missed-deadline' &&
    variant === undefined &&
    (listed.includes(file) || listed.includes(`${file}: ${title}`));
  return [...Map.groupBy(results.filter(isFailure), ({ file }) => file)]
    .filter(([, failures]) => failures.every(mayRetry))
    .map(([file]) => file);
}

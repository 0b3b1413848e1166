// Leaves the logs of a run's failed test files in dist/failures, and deletes all other logs of that run.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isFailure, type Recording } from './results.ts';

export const FAILURES = 'dist/failures';

/** Each run has its own directory, so that a repetition that passes leaves the evidence. */
export function newLogDirectory(): string {
  const time = new Date().toISOString().slice(0, 19).replaceAll(':', '');
  return resolve(FAILURES, `${time}-${process.pid}`);
}

/** Returns whether something is left. */
export function leaveLogsOfFailures({ results, files }: Recording, directory: string): boolean {
  const failures = results.filter(isFailure);
  const remove = (path: string) => rmSync(path, { recursive: true, force: true });
  if (failures.length === 0) {
    remove(directory);
    return false;
  }
  for (const { file } of files) {
    // ava's timeout names no file.
    if (!failures.some((failure) => [file, ''].includes(failure.file)))
      remove(join(directory, file));
  }
  const texts = failures.map(({ file, title, cause = '' }) => `${file}: ${title}\n${cause}\n`);
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'failures.txt'), texts.join('\n'));
  return true;
}

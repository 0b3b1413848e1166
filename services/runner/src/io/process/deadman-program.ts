// Finds the program koi-deadman, the watchdog of koi-runner.
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** Returns the path of koi-deadman: next to the bundle, or else in the source tree. */
export function findDeadmanProgram(): string {
  const beside = join(import.meta.dirname, 'koi-deadman');
  return existsSync(beside) ? beside : join(import.meta.dirname, '../../../deadman/koi-deadman');
}

// Finds the program koi-deadman, which demotes services if koi-runner cannot.
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** Returns the path of koi-deadman: next to the bundle, or else in the source tree. */
export function findDeadmanProgram(): string {
  const beside = join(import.meta.dirname, 'koi-deadman');
  return existsSync(beside) ? beside : join(import.meta.dirname, '../../../deadman/koi-deadman');
}

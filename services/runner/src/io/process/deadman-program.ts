// Finds the program koi-deadman, which demotes services if koi-runner cannot.
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Returns the path of koi-deadman: next to the bundle, or else in the source tree. */
export function findDeadmanProgram(): string {
  const beside = join(import.meta.dirname, 'koi-deadman');
  return existsSync(beside) ? beside : join(import.meta.dirname, '../../../deadman/koi-deadman');
}

/** Returns the path of a helper of the takedown. They are in the directory of koi-deadman, which uses them too. */
export function besideDeadman(name: string): string {
  return join(dirname(findDeadmanProgram()), name);
}

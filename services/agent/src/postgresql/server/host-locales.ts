// Lists the locales of this host's C library.
import type { Duration } from '@koi/lib/base/time';
import { isProgramMissing, runProgram } from '../../io/programs.ts';

const LIST_MAX: Duration = 5_000;

/**
 * Returns the locales that `locale -a` lists, or none if the host lacks that program. Rejects after any other failure,
 * since the list may be incomplete.
 */
export async function listLocales(program = 'locale'): Promise<readonly string[]> {
  const { succeeded, out, errors } = await runProgram(program, ['-a'], { limit: LIST_MAX });
  if (succeeded) return out.split('\n').filter(Boolean);
  if (isProgramMissing(program, errors)) return [];
  throw new Error(`${program} -a failed${errors && `: ${errors}`}`);
}

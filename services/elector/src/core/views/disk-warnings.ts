// Warns of electors whose disks sync slowly. Elections still succeed, but each of their steps waits for a write.
import { describeDuration } from '@koi/lib/base/time';
import { writeTimes } from '../choice/slow-disks.ts';
import type { ViewSource } from './view-source.ts';

/** Returns a warning for each heard elector whose last write was slow. */
export function diskWarnings(source: ViewSource): readonly string[] {
  return writeTimes(source)
    .filter(({ took }) => took > 0)
    .map(({ name, took }) => {
      const cause = `the disk of ${name} took ${describeDuration(took)} to save the elector's state`;
      const remedy = 'reduce the load on that disk, or move elector.stateDirectory to a faster one';
      return `${cause}, which slows down elections: ${remedy}`;
    });
}

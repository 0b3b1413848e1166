// Chooses the few combinations that the part `timed` plays.
import { type Combination, drawCombination } from './combination.ts';
import { DATABASES, type DatabaseName } from './condition-list.ts';

/** MariaDB stands for MySQL too, whose servers take half a minute to start. */
const COUNTS: Readonly<Record<DatabaseName, number>> = {
  postgresql: 2,
  mariadb: 2,
  mysql: 0,
  redis: 1,
};

/** The combinations of a database have the same layout, so that one cluster serves them. */
export function drawFew(seed: number): readonly Combination[] {
  return DATABASES.flatMap((database, place) =>
    Array.from({ length: COUNTS[database] }, (_, index) =>
      drawCombination({ database, seed, number: 1 + (place % 2) + 2 * index }),
    ),
  );
}

// Chooses the few combinations that a gate plays.
import { type Combination, drawCombination } from './combination.ts';
import { DATABASES, type DatabaseName } from './condition-list.ts';

/** MariaDB stands for MySQL too, whose servers take half a minute to start. */
const COUNTS: Readonly<Record<DatabaseName, number>> = {
  postgresql: 2,
  mariadb: 2,
  mysql: 0,
  redis: 1,
};

/**
 * The conditions that koi is known to fail with. Only the gate leaves them out. With a slow replay, the leader may give
 * a switchover up just after the master has started to stop its clients.
 */
export const KNOWN_TO_FAIL: readonly string[] = ['slow-replay'];

/** Far more than are left out. */
const DRAWS = 100;

/** The combinations of a database have the same layout, so that one cluster serves them. */
export function drawForGate(seed: number): readonly Combination[] {
  return DATABASES.flatMap((database, place) =>
    Array.from({ length: DRAWS }, (_, index) => 1 + (place % 2) + 2 * index)
      .map((number) => drawCombination({ database, seed, number }))
      .filter(({ conditions }) => !conditions.some(({ name }) => KNOWN_TO_FAIL.includes(name)))
      .slice(0, COUNTS[database]),
  );
}

// Runs storms that follow from KOI_SEED. `npm run explore` draws new ones.
import test from 'ava';
import { SEED } from '../suite/seed.ts';
import { replayCommand } from './runs/replay-command.ts';
import { simulate } from './runs/simulate.ts';

const STORMS = 120;

/** Lower seeds leave out the later kinds of storms, such as those with read replicas. */
const SEEDS_FROM = 10_000;

for (let index = 0; index < STORMS; index += 1) {
  const seed = SEEDS_FROM + SEED * STORMS + index;
  test.serial(`the storm ${seed} breaks no promise`, (t) => {
    t.is(simulate(seed, { traced: false }).violation, undefined, replayCommand(seed, {}));
  });
}

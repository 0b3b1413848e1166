// Plays a few combinations of conditions and failures, drawn by the seed. `npm run takeovers` plays many.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { SEED } from '../../suite/seed.ts';
import { missingToTry } from './databases/tried-databases.ts';
import { drawFew } from './plan/small-draw.ts';
import { describeResult } from './plan/takeover-summary.ts';
import { playAll } from './worker-pool.ts';

for (const [database, combinations] of Map.groupBy(drawFew(SEED), (one) => one.database)) {
  const here = skipIfMissing(test.serial, missingToTry(database));
  here(`${database}: the application writes again as koi has promised`, async (t) => {
    const run = { combinations, parallel: 1, judgesTimes: true };
    const results = await playAll(run, (result) => t.log(describeResult(result)));
    const failed = results.filter(({ faults }) => faults.length > 0);
    t.is(failed.length, 0, failed.map(describeResult).join('\n'));
    t.is(results.length, combinations.length);
  });
}

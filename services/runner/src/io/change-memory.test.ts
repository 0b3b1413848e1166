// Tests that koi-runner does not leak memory when its host becomes master and standby again and again.
import { setTimeout as sleep } from 'node:timers/promises';
import { queryObjects } from 'node:v8';
import test from 'ava';
import { RunnerStage } from './runner-stage.fixture.ts';

/** The object count varied by this much in 160 changes, and did not grow. */
const VARIATION = 200;

test('changes of master leave no objects behind', async (t) => {
  const stage = await RunnerStage.master(t, ['web']);
  const objectsAfter = async (changes: number): Promise<number> => {
    for (let change = 0; change < changes; change += 1) {
      stage.order('standby');
      await stage.stateOf('web', 'started');
      stage.order('master');
      await stage.stateOf('web', 'promoted');
    }
    // A script that runs just now has objects too, but only a leak is in every count.
    let least = Number.POSITIVE_INFINITY;
    for (let count = 0; count < 4; count += 1) {
      await sleep(200);
      stage.lines.length = 0;
      // The heap size is no measure: V8 keeps compiling functions for a thousand changes.
      least = Math.min(least, queryObjects(Object, { format: 'count' }));
    }
    return least;
  };
  const before = await objectsAfter(5);
  const after = await objectsAfter(20);
  t.true(after < before + VARIATION, `${before} objects, then ${after}`);
});

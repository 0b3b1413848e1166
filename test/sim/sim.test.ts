// Tests the simulator: all promises hold in every seed that once failed, and a seed always gives exactly the same run.
import { readFile } from 'node:fs/promises';
import test from 'ava';
import { replayCommand } from './runs/replay-command.ts';
import { readSeedList } from './runs/seed-list.ts';
import { type Result, simulate } from './runs/simulate.ts';
import { isPromise, PROMISES, promiseOf } from './simulation/promises.ts';

/** The smallest share of effective faults that must hit the present leader or master on purpose. */
const AIMED_LEAST = 0.42;

test('no seed that ever failed breaks a promise', async (t) => {
  const file = new URL('./seeds.txt', import.meta.url);
  const results: Result[] = [];
  for (const { seed, excerpt, what } of readSeedList(await readFile(file, 'utf8'), 'seeds.txt')) {
    const result = simulate(seed, { traced: false, excerpt });
    t.is(result.violation, undefined, `${replayCommand(seed, excerpt)}, once: ${what}`);
    results.push(result);
  }
  const sum = (count: (result: Result) => number) =>
    results.reduce((total, result) => total + count(result), 0);
  t.true(
    sum(({ failovers }) => failovers) >= results.length,
    'storms that move no master prove little',
  );
  const aimed = sum((result) => result.aimed) / sum(({ effective }) => effective);
  t.true(aimed >= AIMED_LEAST, `${aimed} of the effective strikes are aimed`);
});

test('a broken promise is distinguished from a program error', (t) => {
  t.is(promiseOf('durable before sent: e-a grants term 1 to e-b'), 'durable before sent');
  t.false(isPromise('no fault in a core: e-a: AssertionError'));
  t.is(new Set(PROMISES).size, PROMISES.length);
});

test('the same seed gives the same run, byte for byte', (t) => {
  for (const seed of [3, 11]) {
    const one = simulate(seed, { traced: true });
    const other = simulate(seed, { traced: true });
    t.deepEqual(one.trace, other.trace);
    t.true(one.trace.length > 20);
  }
});

test('failovers without another fault are measured', (t) => {
  t.true(simulate(17, { traced: false }).loneFailovers.length > 0);
});

// Tests the simulator itself: its storms hit what matters, and a seed always gives exactly the same run.
import test from 'ava';
import { type Result, simulate } from './runs/simulate.ts';
import { isPromise, PROMISES, promiseOf } from './simulation/promises.ts';

/** The smallest share of effective faults that must hit the present leader or master on purpose. */
const AIMED_LEAST = 0.3;

// The seeds are fixed, since a random sample would miss a share by chance.
test('storms move the master, and aim at the leader and the master', (t) => {
  const results = Array.from({ length: 20 }, (_, seed) => simulate(seed + 1, { traced: false }));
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

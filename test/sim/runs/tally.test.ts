// Tests the printed summary of many runs: the totals, the simulation speed, and the slowest failover of each preset
// with its seed.
import test from 'ava';
import { type Summary, Tally } from './tally.ts';

const quiet: Summary = {
  seed: 1,
  violation: undefined,
  simulated: 36_000,
  shape: { electors: 3, runners: 3, preset: 'default', stormy: true, stormLasts: 30_000 },
  strikes: 10,
  effective: 8,
  aimed: 4,
  disturbed: 100,
  failovers: 2,
  loneFailovers: [],
  terms: 3,
  orders: 1,
  rarities: {
    frozen: 1,
    halted: 3,
    resumed: 2,
    distant: 2,
    timesChanged: 0,
    calm: 18_000,
    powerCuts: 3,
    commits: 500,
    acts: 7,
    trials: 4,
  },
  cost: 100,
};

test('the results of several runs are added up', (t) => {
  const tally = new Tally();
  t.deepEqual(tally.add(quiet), []);
  t.deepEqual(tally.add({ ...quiet, shape: { ...quiet.shape, runners: 2 }, aimed: 2 }), []);
  t.is(tally.hours, 0.02);
  t.is(tally.failures, 0);
  t.deepEqual(tally.lines(2, 3), [
    '2 runs, 0.02 cluster-hours in 2 s, 12 simulated seconds a second and worker',
    'speed, 3 electors + 3 runners, default times: 360 simulated seconds a second and core (1 runs)',
    '20 strikes, 16 effective, 37.5 % of these aimed at the present leader or master; 200 messages held up',
    '6 leaderships, 4 failovers, 2 orders answered, 0 violations',
    "2 hosts frozen with their clocks, 4 far away for a while, 0 changes of the protocol's times without maintenance",
    '0.01 cluster-hours of calm in 2 runs; 0 runs with times of their own, 0 with four electors, 0 with one',
    '1000 commits confirmed in 0.02 cluster-hours; 6 power cuts of all hosts, in 0.02 of these hours',
    '14 acts of an administrator on a database; 8 single failures after READY',
    '6 pauses of a whole host with its database',
    '4 suspended primaries have continued',
  ]);
});

test('a violation is printed at once, with the command that repeats it', (t) => {
  const tally = new Tally();
  t.deepEqual(tally.add({ ...quiet, seed: 9, violation: 'two masters' }), [
    'seed 9: two masters',
    '  npm run sim -- --seed 9 --trace',
  ]);
  t.is(tally.failures, 1);
  t.regex(tally.progress, /^1 runs, 0\.01 cluster-hours, 1 failures$/);
});

test('the summary names the slowest failover of each preset with its seed', (t) => {
  const tally = new Tally();
  const lone = (ledToo: boolean, ...times: number[]) => times.map((took) => ({ took, ledToo }));
  tally.add({ ...quiet, seed: 7, loneFailovers: lone(false, 2_500, 2_400, 2_600) });
  tally.add({ ...quiet, seed: 17, loneFailovers: lone(true, 2_704) });
  const fast = { ...quiet.shape, preset: 'fast' as const };
  tally.add({ ...quiet, seed: 27, shape: fast, loneFailovers: lone(false, 730, 826.4) });
  t.deepEqual(tally.lines(1, 1).slice(-4), [
    'worst failover with no other fault: default 2.70 s (seed 17), fast 0.83 s (seed 27)',
    "  default, master's host: 2500 / 2600 ms (p50 / max of 3)",
    '  default, leader and master on one host: 2704 / 2704 ms (p50 / max of 1)',
    "  fast, master's host: 826 / 826 ms (p50 / max of 2)",
  ]);
});

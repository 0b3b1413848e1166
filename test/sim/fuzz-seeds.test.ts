// Runs the fuzzer with a few fixed seeds: everything must work, half of all messages must pass the decoding,
// and nothing forbidden may happen. The long run uses other seeds.

import test from 'ava';
import * as fc from 'fast-check';
import { OUTSIDERS, outsiderCase, TRAITORS, traitorCase } from '../daemons/fuzz/fuzz-case.ts';
import { playFuzzRun } from '../daemons/fuzz/fuzz-run.ts';
import { HostileTally } from '../daemons/fuzz/hostile-tally.ts';
import { replayTraffic } from '../daemons/fuzz/replay-traffic.ts';

const STEPS_MAX = 400;
const SEEDS = [1, 2];

for (const [play, cases, speakers] of [
  ['outsiders', outsiderCase(STEPS_MAX), OUTSIDERS],
  ['traitors', traitorCase(STEPS_MAX), TRAITORS],
] as const) {
  test(`in process, ${play}: nothing happens that must not`, async (t) => {
    const tally = new HostileTally();
    for (const seed of SEEDS) {
      for (const given of await fc.sample(cases, { seed, numRuns: 2 })) {
        const trusted = play === 'traitors';
        const { offence } = await playFuzzRun(given, { speakers, tally, trusted });
        t.is(offence, undefined, `seed ${seed}`);
      }
    }
    t.true(tally.messages > 100);
    t.true(tally.pastDecoding > 0.5, tally.describe(play));
  });
}

test('messages of a former session, term and epoch break no promise', (t) => {
  const tally = new HostileTally();
  for (const seed of [1, 4, 5]) t.is(replayTraffic(seed, tally), undefined, `seed ${seed}`);
  t.true(tally.messages > 1_000);
});

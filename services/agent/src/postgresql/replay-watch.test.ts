// Tests when a replay that stands still counts as work.
import test from 'ava';
import { ReplayWatch } from './replay-watch.ts';

test('only a replay that works on the same record counts as long work', (t) => {
  const watch = new ReplayWatch();
  const durations = (at: number, replayed: bigint, isReplaying = true) =>
    watch.workAfter({ isReplaying, replayed }, at).map(({ duration }) => duration);
  t.deepEqual(durations(0, 1n), []);
  t.deepEqual(durations(1_000, 2n), []);
  t.deepEqual(durations(4_000, 2n), [3_000]);
  t.deepEqual(durations(5_000, 2n, false), []);
  t.deepEqual(durations(6_000, 2n), []);
});

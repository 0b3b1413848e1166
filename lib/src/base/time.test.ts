// Tests how durations are put into words.
import test from 'ava';
import { describeLowerBound } from './time.ts';

test('a lower bound is not rounded up to the next minute', (t) => {
  t.deepEqual([2_700, 156_900].map(describeLowerBound), ['at least 2.7 s', 'at least 2 min']);
});

// Tests the calculations that all measurements share.
import test from 'ava';
import { describeResult, keeps, meanWithError, median, worst } from './figure.ts';

test('the worst value and the median are calculated', (t) => {
  t.is(worst([3, 9, 1]), 9);
  t.is(median([9, 1, 3]), 3);
  t.is(median([4, 1, 3, 2]), 3);
});

test('a mean has a standard error, unless it is of one value', (t) => {
  t.deepEqual(meanWithError([1, 1, 1, 9]), { mean: 3, error: 2 });
  t.deepEqual(meanWithError([5]), { mean: 5, error: Number.NaN });
});

test('a result above its bound is marked', (t) => {
  const result = { what: 'gap', value: 30, bound: 30, remark: '' };
  t.true(keeps(result));
  t.false(keeps({ ...result, value: 30.1 }));
  t.true(describeResult({ ...result, value: 31, remark: 'x' }).startsWith('TOO MUCH'));
});

test('a result without a bound says so', (t) => {
  const result = { what: 'gap', value: 30, bound: Number.POSITIVE_INFINITY, remark: '' };
  t.regex(describeResult(result), /^ok +30 ms {2}no bound +gap$/);
});

// Tests when the ends of a resident agent fail a check.
import type { Check } from '@koi/lib/protocol/service-health';
import test from 'ava';
import { withCrashLoopCheck } from './agent-ends.ts';

test('three ends of an agent fail a check, until the first is a minute old', (t) => {
  const fails = (ends: readonly number[], now: number) =>
    'health' in withCrashLoopCheck({}, ends, now);
  t.false(fails([1_000, 2_000], 3_000));
  t.true(fails([1_000, 2_000, 3_000], 60_999));
  t.false(fails([1_000, 2_000, 3_000], 61_000));
});

test('the check of ends keeps other checks, and the cause that a script has found', (t) => {
  const checksWith = (check: Check) =>
    withCrashLoopCheck({ health: { checks: [check], lags: [], progress: undefined } }, [1, 2, 3], 4)
      .health?.checks;
  const page = { name: 'page', result: 'passed', text: '' } as const;
  const silent = { name: 'agent', result: 'failed', text: 'no access' } as const;
  t.like(checksWith(page), [{ name: 'agent', result: 'failed' }, page]);
  t.deepEqual(checksWith(silent), [silent]);
});

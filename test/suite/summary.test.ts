// Tests the verdict of a run, and the counts that .ci/run reads.
import test from 'ava';
import type { Result } from './results.ts';
import { summarize } from './summary.ts';

const PASSED: Result = { file: 'a.test.ts', title: 'works', outcome: 'passed' };
const FAILED: Result = { file: 'b.test.ts', title: 'is safe', outcome: 'failed' };
const SKIPPED: Result = { file: 'c.test.ts', title: 'mounts', outcome: 'skipped', missing: 'root' };

function verdictOf(results: readonly Result[], { isStrict = false } = {}) {
  const runs = [{ part: 'unit', duration: 1, results, files: [] }];
  const { text, hasFailed } = summarize({ runs, leftOut: [], seed: 1, isStrict });
  return [text.trimEnd().split('\n').at(-1), hasFailed];
}

test('one failed test fails the run', (t) => {
  t.deepEqual(verdictOf([PASSED]), ['1 passed, 0 failed', false]);
  t.deepEqual(verdictOf([PASSED, FAILED]), ['1 passed, 1 failed', true]);
});

test('a skipped test fails only a strict run', (t) => {
  t.deepEqual(verdictOf([PASSED, SKIPPED]), ['1 passed, 0 failed, 1 skipped', false]);
  t.deepEqual(verdictOf([PASSED, SKIPPED], { isStrict: true }), ['1 passed, 1 failed', true]);
});

test('a run in which every test is skipped has failed', (t) => {
  t.deepEqual(verdictOf([SKIPPED]), ['0 passed, 1 failed, 1 skipped', true]);
});

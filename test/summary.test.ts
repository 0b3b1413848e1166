// Tests the summary at the end of a run, and its verdict.
import test from 'ava';
import { partsNamed } from './parts.ts';
import type { Result } from './results.ts';
import { SEED } from './seed.ts';
import { summarize } from './summary.ts';

const PASSED: Result = { file: 'a.test.ts', title: 'works', outcome: 'passed' };
const LATE: Result = { file: 'b.test.ts', title: 'is fast', outcome: 'failed' };
const SKIPPED: Result = { file: 'c.test.ts', title: 'mounts', outcome: 'skipped', missing: 'root' };

const TIMES = 'Minutes (every test is in dist/test-times.tsv):\n   1:01 one lane\n\n';

interface Choices {
  readonly results?: readonly Result[];
  readonly parts?: readonly string[];
  readonly isStrict?: boolean;
}

function summaryOf({ results = [PASSED], parts = ['all'], isStrict = false }: Choices) {
  const runs = [{ lane: 'one lane', duration: 61_000, results, files: [] }];
  return summarize({ runs, parts: partsNamed(parts), isStrict });
}

test('a complete run prints only its times and counts', (t) => {
  t.deepEqual(summaryOf({}), { text: `${TIMES}1 passed, 0 failed\n`, hasFailed: false });
});

test('what was left out is named with its need and its command', (t) => {
  const { text, hasFailed } = summaryOf({ results: [PASSED, SKIPPED], parts: ['unit', 'e2e'] });
  t.false(hasFailed);
  t.regex(text, /\n {2}hosts: .* Needs root, .*\n {4}KOI_TEST_ALSO=hosts npm test\n/);
  t.regex(text, /need root:\n {2}c\.test\.ts: mounts\n {2}With that, run: npx ava c\.test\.ts\n/);
  t.regex(text, /\n1 passed, 0 failed, 1 skipped\n$/);
});

test('many skipped tests of one file share a line', (t) => {
  const results = [PASSED, ...Array.from({ length: 11 }, () => SKIPPED)];
  t.regex(summaryOf({ results }).text, /need root:\n {2}c\.test\.ts: 11 tests\n/);
});

test('in a strict run a skipped test fails, unless it has run in another part', (t) => {
  const results = [
    PASSED,
    SKIPPED,
    { ...SKIPPED, missing: undefined },
    { ...PASSED, outcome: 'skipped', missing: 'PostgreSQL 17 or later' } as const,
  ];
  const { text, hasFailed } = summaryOf({ results, isStrict: true });
  t.true(hasFailed);
  t.regex(text, /\n1 passed, 2 failed\n$/);
});

test('a strict run fails if it leaves out a part of its gate', (t) => {
  t.false(summaryOf({ isStrict: true }).hasFailed);
  t.false(summaryOf({ isStrict: true, parts: ['change'] }).hasFailed);
  t.false(summaryOf({ isStrict: true, parts: ['release'] }).hasFailed);
  t.true(summaryOf({ isStrict: true, parts: ['change', 'clients'] }).hasFailed);
  t.true(summaryOf({ isStrict: true, parts: ['unit'] }).hasFailed);
});

test('a failure is printed with the seed', (t) => {
  t.deepEqual(summaryOf({ results: [LATE] }), {
    text: `${TIMES}Failed, with KOI_SEED=${SEED}:\n  b.test.ts: is fast\n\n0 passed, 1 failed\n`,
    hasFailed: true,
  });
});

test('a run in which every test is skipped has failed', (t) => {
  t.true(summaryOf({ results: [SKIPPED] }).hasFailed);
});

test('a failure is printed with its variant and its cause', (t) => {
  const results = [{ ...LATE, variant: 'X=1', cause: 'at b.test.ts:7\ntoo late' }];
  t.regex(
    summaryOf({ results }).text,
    /is fast \(with X=1\)\n {4}at b\.test\.ts:7\n {4}too late\n\n/,
  );
});

test('long causes are cut, and many share their room', (t) => {
  const shownOf = (length: number) => {
    const results = Array.from({ length }, () => ({ ...LATE, cause: '#'.repeat(5_000) }));
    return (summaryOf({ results }).text.match(/ {4}#+(?=…)/g) ?? []).map((cause) => cause.length);
  };
  t.deepEqual(shownOf(2), [1_000, 1_000]);
  t.deepEqual(shownOf(20), new Array(20).fill(400));
});

// Tests the times at the end of a run, and their table.
import test from 'ava';
import { partsNamed } from './parts.ts';
import type { LaneRun } from './suite.ts';
import { describeTimes, tableOfTimes } from './times.ts';

const RUN: LaneRun = {
  lane: 'waiting',
  duration: 605_000,
  files: [
    { file: 'test/e2e/a.test.ts', duration: 1_000 },
    { file: 'test/hosts/b.test.ts', duration: 59_600 },
    { file: 'test/e2e/c.test.ts', duration: 90_000 },
  ],
  results: [
    { file: 'test/e2e/a.test.ts', title: 'works', outcome: 'passed', duration: 12.4 },
    { file: 'test/e2e/a.test.ts', title: 'mounts', outcome: 'skipped' },
  ],
};

test('a lane is shown with the sums of its own parts, and its slowest files first', (t) => {
  t.deepEqual(describeTimes([RUN], partsNamed(['unit', 'e2e', 'hosts'])), [
    '10:05 waiting',
    ' 1:31   part e2e, as the sum of its files',
    ' 1:00   part hosts, as the sum of its files',
    ' 1:30     test/e2e/c.test.ts',
    ' 1:00     test/hosts/b.test.ts',
    ' 0:01     test/e2e/a.test.ts',
  ]);
});

test('the table has each file, and each test that has run', (t) => {
  t.deepEqual(tableOfTimes([RUN]).split('\n'), [
    'milliseconds\tlane\tfile\ttest',
    '1000\twaiting\ttest/e2e/a.test.ts\t',
    '59600\twaiting\ttest/hosts/b.test.ts\t',
    '90000\twaiting\ttest/e2e/c.test.ts\t',
    '12\twaiting\ttest/e2e/a.test.ts\tworks',
    '',
  ]);
});

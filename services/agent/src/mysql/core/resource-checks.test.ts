// A table of what a server lacks, and the results of its checks.
import test from 'ava';
import { resourceChecks } from './resource-checks.ts';

for (const [title, facts, results] of [
  ['a sound primary', { isPrimary: true }, 'passed passed'],
  [
    'a primary with a full tmpdir',
    { isPrimary: true, temporaryFault: '/tmp is full' },
    'warning passed',
  ],
  [
    'a standby with a full tmpdir',
    { isPrimary: false, temporaryFault: '/tmp is full' },
    'failed passed',
  ],
  [
    'a primary that refuses a query',
    { isPrimary: true, queryError: 'Too many open files' },
    'passed warning',
  ],
  ['a standby that refuses a query', { isPrimary: false, queryError: 'Too many' }, 'passed failed'],
] as const) {
  test(`the resources of ${title}: ${results}`, (t) => {
    const checks = resourceChecks(
      { queryError: undefined, temporaryFault: undefined, ...facts },
      0,
    );
    t.is(checks.map(({ result }) => result).join(' '), results);
  });
}

test('no switchover goes to a standby with a full tmpdir or a failing query', (t) => {
  const faults = { temporaryFault: '/tmp is full', queryError: 'a table is damaged' };
  const refusal = { result: 'failed', prevents: 'serving' };
  t.like(resourceChecks({ ...faults, isPrimary: false }, 0), [refusal, refusal]);
});

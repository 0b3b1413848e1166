// Tests which kind of error a test cluster throws when a wait times out.
import test from 'ava';
import { MissedDeadline } from '../deadline.ts';
import { TestCluster } from './test-cluster.ts';

test('a timeout is a missed deadline only while there is no sign of two masters', async (t) => {
  const cluster = await TestCluster.start({ hosts: ['a'], web: false, patience: 1, beside: true });
  t.teardown(() => cluster.close());
  const wait = () => cluster.untilLog('the end of time', () => false);
  await t.throwsAsync(wait, { instanceOf: MissedDeadline });
  cluster.faults = () => ['a and b were both promoted'];
  const error = await t.throwsAsync(wait, { message: /^a and b were both promoted; then / });
  t.false(error instanceof MissedDeadline);
});

// Tests what a test cluster says when a wait times out.
import test from 'ava';
import { TestCluster } from './test-cluster.ts';

test('a timeout names the signs of two masters first', async (t) => {
  const cluster = await TestCluster.start({ hosts: ['a'], web: false, patience: 1 });
  t.teardown(() => cluster.close());
  cluster.faults = () => ['a and b were both promoted'];
  await t.throwsAsync(
    cluster.untilLog('the end of time', () => false),
    { message: /^a and b were both promoted; then .*the end of time/ },
  );
});

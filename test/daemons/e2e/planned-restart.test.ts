// Tests a planned restart of the master's koi-runner (SIGUSR2) in which the next one starts much later than the
// lease allows. A stand-in keeps the lease, and no script except `status` runs.

import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { scriptsRunIn } from '../cluster/overlap.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

let cluster: TestCluster;

test.before('start', async () => {
  // The start of another cluster can delay a takeover by most of the default lease.
  cluster = await TestCluster.start();
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

test.serial('the next koi-runner may take several leases to start', async (t) => {
  const before = await cluster.untilSettled();
  const host = cluster.host(before.master);
  const since = host.signal('runner', 'SIGUSR2');
  await until(() => !host.runs('runner'));
  const gone = Date.now();
  // Four times the lease.
  await sleep(6_500);
  host.startDaemon('runner');
  const after = await cluster.untilSettled(before.master);
  await sleep(2_500);
  t.log(`detached within ${gone - since} ms`);
  t.is(after.epoch, before.epoch);
  const scripts = scriptsRunIn(cluster.log(), before.master, since);
  t.deepEqual(
    scripts.filter((line) => !line.includes('status')),
    [],
  );
});

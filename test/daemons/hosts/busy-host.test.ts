// Tests a host with more work than its processors can do: a master that loses its lease there must still be
// down in time, and one that keeps its lease must stay master.
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { startBusyLoops } from '../cluster/busy-loops.ts';
import { handoversIn, scriptsRunIn } from '../cluster/overlap.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

test('with 32 busy loops no host is promoted before the old master is down', async (t) => {
  const cluster = await TestCluster.start({
    hosts: ['a', 'b'],
    wires: true,
    patience: 40_000,
    times: { status: 500 },
  });
  t.teardown(() => cluster.close());
  const { master } = await cluster.untilSettled();
  const endLoops = startBusyLoops(32);
  t.teardown(endLoops);
  const since = Date.now();
  await sleep(5_000);
  t.deepEqual(scriptsRunIn(cluster.log(), master, since), []);
  cluster.cut(master);
  await cluster.untilLog('the other host is promoted', (lines) => handoversIn(lines).length > 0);
  t.deepEqual(cluster.faults(), []);
  const [handover] = handoversIn(cluster.log());
  t.is(handover?.from, master);
  t.log(`nobody was promoted for ${handover?.gap.toFixed(0)} ms`);
});

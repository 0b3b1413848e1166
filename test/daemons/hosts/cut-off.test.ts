// Tests a master that is cut off from all electors while its services run: it must demote them before another
// host is promoted. A second test proves that these tests would detect two masters: there the lease of the
// cut-off runner never ends.
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { bundleEndlessRunner } from '../cluster/endless-runner.ts';
import { handoversIn, overlapsIn, scriptsRunIn } from '../cluster/overlap.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

async function cutOff(t: ExecutionContext, runner: string | undefined) {
  const cluster = await TestCluster.start({
    // The fast preset needs a machine without other work.
    wires: true,
    times: { preset: 'fast' },
    ...(runner === undefined ? {} : { programs: { runner } }),
  });
  t.teardown(() => cluster.close());
  const before = await cluster.untilSettled();
  t.deepEqual(cluster.faults(), []);
  const since = cluster.cut(before.master);
  await cluster.untilLog('the store is promoted elsewhere', (lines) =>
    lines.some(
      (line) =>
        line.kind === 'end' &&
        line.host !== before.master &&
        line.service === 'store' &&
        line.action === 'promote',
    ),
  );
  return { cluster, master: before.master, since };
}

test.serial('a master that is cut off demotes itself before another is promoted', async (t) => {
  const { cluster, master, since } = await cutOff(t, undefined);
  t.deepEqual(cluster.faults(), []);
  const scripts = scriptsRunIn(cluster.log(), master, since);
  t.deepEqual(scripts.slice(0, 2), ['web demote', 'store demote']);
  const handover = handoversIn(cluster.log()).at(-1);
  t.is(handover?.from, master);
  t.true((handover?.gap ?? 0) > 0);
  cluster.mend(master);
  const after = await cluster.untilSettled();
  t.is(after.master, handover?.to ?? '');
  t.deepEqual(cluster.faults(), []);
});

test.serial(
  'a master that only the leader cannot hear stays master: others relay its reports',
  async (t) => {
    const cluster = await TestCluster.start({ wires: true });
    t.teardown(() => cluster.close());
    const before = await cluster.untilSettled();
    const since = cluster.cut(before.master, before.leader);
    // Twice the lease and grace together.
    await sleep(5_500);
    t.deepEqual(scriptsRunIn(cluster.log(), before.master, since), []);
    const after = await cluster.untilSettled(before.master);
    t.is(after.epoch, before.epoch);
    t.is(after.leader, before.leader);
    t.deepEqual(cluster.faults(), []);
  },
);

test.serial('these tests find two masters if a lease never ends', async (t) => {
  const bundle = await bundleEndlessRunner();
  t.teardown(() => bundle.remove());
  const { cluster, master } = await cutOff(t, bundle.program);
  const overlaps = overlapsIn(cluster.log());
  t.true(overlaps.length > 0);
  t.is(overlaps[0]?.first.host, master);
  // The second proof: the old master still uses the port that only one host can use.
  await cluster.untilLog('the web service cannot be promoted elsewhere', () =>
    cluster.faults().some((fault) => fault.startsWith('promote of web on ')),
  );
  t.is(await cluster.answers(), master);
});

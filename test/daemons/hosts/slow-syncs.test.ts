// Tests real daemons while each sync of each elector takes 2 s: commands are answered, koi warns, and the death of the
// leader's host is followed by a leader and a master. strace delays the syncs.
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { delaySyncs } from '../cluster/slow-syncs.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

const test = skipIfMissing(anyTest, missingProgram('strace'));

test('with syncs of 2 s there is a switchover, a warning and a failover', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start({ web: false, patience: 90_000, lookEvery: 500 });
  t.teardown(() => cluster.close());
  const { master } = await cluster.untilSettled();
  for (const name of cluster.others())
    await delaySyncs(t, cluster.host(name).processId('elector'), 2_000);

  const [next = ''] = cluster.others(master);
  const { leader } = await cluster.untilSettled();
  const [follower = ''] = cluster.others(leader);
  // The second command waits for the write of the first one, and then for its own.
  const admin = cluster.admin.of(follower);
  await Promise.all([admin.promoteRunner({ runner: next }), admin.reconfigure({})]);
  await cluster.untilSettled(next);
  await cluster.until('each disk is named', ({ warnings }) =>
    cluster
      .others()
      .every((name) => warnings.some((text) => text.startsWith(`the disk of ${name} took`))),
  );

  await admin.promoteRunner({ runner: leader });
  const before = await cluster.untilSettled(leader);
  cluster.host(leader).kill();
  const after = await cluster.untilSettled();
  t.true(after.term > before.term);
  t.not(after.master, leader);
  t.deepEqual(cluster.faults(), []);
});

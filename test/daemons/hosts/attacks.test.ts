// Tests the leader under five attacks, for a few seconds each. `npm run bench -- attacks` measures how late
// heartbeats get; this file tests what must never happen, even on a busy machine.
import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { openChannel, openClient } from '@koi/lib/rpc/channel.fixture';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import test from 'ava';
import { ATTACKS, admitStrangers, runAttack } from '../attacks/attack-trial.ts';
import { testerDial } from '../cluster/cluster-pki.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

/** The duration of each attack in milliseconds. */
const LASTS = 3_000;

/** The memory limit in MiB: several times as much as an elector normally needs. */
const MEMORY_MAX = 400;

let cluster: TestCluster;

test.before('start', async () => {
  cluster = await TestCluster.start();
  await cluster.untilSettled();
  if (cluster.pki === undefined) throw new Error('the cluster has no certificates');
  await admitStrangers(cluster.pki);
});
test.after.always('remove', () => cluster.close());

for (const name of ATTACKS) {
  test.serial(`${name}: no lease or answer is lost, and an administrator is served`, async (t) => {
    const before = await cluster.untilSettled();
    const asked = { lasting: true, answers: 0 };
    let asking = Promise.resolve();
    const cost = await runAttack(cluster, name, LASTS, () => {
      asking = askAgainAndAgain(before.leader, asked);
    });
    asked.lasting = false;
    await asking;
    t.is(cost.leaderChanges, 0, cost.leaderChanges === 0 ? '' : cluster.tell());
    t.is(cost.leasesLost, 0);
    t.deepEqual(cost.scripts, []);
    t.is(cost.lateness.lost, 0);
    t.true(cost.lateness.answers > 0);
    t.true(asked.answers > 0);
    t.true(cost.memory.most < MEMORY_MAX, `${cost.memory.most} MiB`);
    // The attacker has run.
    t.not(Object.keys(cost.counts).length, 0);
    t.deepEqual(cluster.faults(), []);
  });
}

/** Calls the API again and again, each time on a new connection, as koi-admin does. */
async function askAgainAndAgain(
  elector: string,
  asked: { lasting: boolean; answers: number },
): Promise<void> {
  const tls = testerDial(cluster.pki, cluster.name)(elector);
  while (asked.lasting) {
    const channel = openChannel(cluster.address(elector), { tls, connectTimeout: 5_000 });
    try {
      const client = openClient(grpcDefinition(AdminService), channel);
      const { cluster: seen } = await client.getCluster({}, { signal: AbortSignal.timeout(5_000) });
      if (seen?.leader === elector) asked.answers += 1;
    } finally {
      channel.close();
    }
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}

// Tests that READY has tried the link between two followers, which the leader's own streams do not use. The daemons
// use TLS, whose handshake has large packets too.
import { VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { TestCluster } from '../cluster/test-cluster.ts';
import { missingNetwork, TestNetwork } from '../cluster/test-network.ts';

const withNetwork = skipIfMissing(
  test,
  missingNetwork() ?? missingProgram('/usr/sbin/nft', 'nftables'),
);

withNetwork(
  'a link between followers that drops large packets, or all, blocks READY',
  async (t) => {
    t.timeout(240_000);
    const network = await TestNetwork.open(['a', 'b', 'c', 'observer']);
    t.teardown(() => network.close());
    const cluster = await TestCluster.start({
      network,
      web: false,
      times: { preset: 'virtual' },
      lookEvery: 500,
    });
    t.teardown(() => cluster.close());
    const { leader } = await cluster.untilSettled();
    await cluster.admin.of(leader).promoteRunner({ runner: leader });
    const before = await cluster.untilSettled(leader);
    const [one = '', other = ''] = cluster.others(leader);
    const untilBlockedBy = (reason: RegExp) =>
      cluster.until(`the verdict says ${reason}`, ({ verdict }) =>
        reason.test(verdict?.reason ?? ''),
      );
    const untilReady = () =>
      cluster.until('koi is ready', ({ verdict, warnings }) => {
        return verdict?.state === VerdictState.READY && !warnings.join().includes('link');
      });

    network.dropLarge(one, other, 1_400);
    await untilBlockedBy(new RegExp(`between ${one} and ${other}, .* MTU`));
    network.passAll();
    await untilReady();
    network.dropBetween(one, other);
    await untilBlockedBy(new RegExp(`from ${one} to the elector of ${other}, which is down`));
    network.passAll();
    t.like(await untilReady(), { leader, epoch: before.epoch });
  },
);

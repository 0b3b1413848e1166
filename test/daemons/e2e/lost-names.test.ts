// Tests that daemons which are listed by names find each other while no name can be looked up, also after a restart.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { NamedNetwork } from '../cluster/named-network.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { missingNetwork, TestNetwork } from '../cluster/test-network.ts';

const HOSTS = ['a', 'b', 'c'];

skipIfMissing(test, missingNetwork())(
  'each host boots while the name server is silent',
  async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'koi-names-'));
    t.teardown(() => rmSync(directory, { recursive: true }));
    const cables = await TestNetwork.open(HOSTS);
    t.teardown(() => cables.close());
    const network = new NamedNetwork(cables, HOSTS, directory);
    const cluster = await TestCluster.start({ network, web: false, times: { masterLease: 4_000 } });
    t.teardown(() => cluster.close());
    await cluster.untilSettled();
    network.setNames(false);
    for (const name of HOSTS) {
      const host = cluster.host(name);
      await host.stop('runner');
      await host.stop('elector');
      host.kill();
      host.start();
      await cluster.untilSettled();
    }
    t.deepEqual(cluster.faults(), []);
  },
);

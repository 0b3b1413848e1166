// Upgrades a Redis cluster of the last release host by host, while a client writes.
import { missingNamespaces } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { LAST_RELEASE, missingRelease } from '../../booted/released-programs.ts';
import { agentProcesses } from '../../daemons/cluster/host-processes.ts';
import { ReleasedHosts } from '../../daemons/cluster/released-hosts.ts';
import { DatabaseCluster, HOSTS } from '../common/database-cluster.ts';
import { redis } from '../common/redis.ts';
import { testsUnderWriter } from '../common/shared-cluster.ts';

const released = new ReleasedHosts();
const cluster = new DatabaseCluster(redis(), { programsOf: released.programsOf });

anyTest.serial.before('install', () => released.install(HOSTS, LAST_RELEASE));
const test = testsUnderWriter(cluster, missingNamespaces('mount'), missingRelease(LAST_RELEASE));
anyTest.after.always('uninstall', () => released.remove());

/** Upgrades a host, and checks that only its agent is replaced. */
async function upgrade(t: ExecutionContext, host: string): Promise<void> {
  const { koi, servers } = cluster;
  const look = async () => [(await cluster.untilSettled()).master, ...HOSTS.map(servers.processOf)];
  const agents = () => agentProcesses(koi.name, host, 'redis');
  const [before, oldAgents] = [await look(), agents()];
  await released.upgrade(koi, host, () => cluster.untilSettled());
  await koi.until(`${host} has a new agent`, () => agents().some((id) => !oldAgents.includes(id)));
  t.deepEqual(await look(), before, koi.tell());
}

test('hosts are upgraded one by one and change roles meanwhile, and no server restarts', async (t) => {
  const { master } = await cluster.untilSettled();
  const servers = HOSTS.map(cluster.servers.processOf);
  const standbys = HOSTS.filter((host) => host !== master);
  await upgrade(t, master);
  for (const target of [...standbys.slice(0, 1), master]) await cluster.switchOver(target);
  for (const host of standbys) await upgrade(t, host);
  t.deepEqual(await cluster.lost(), []);
  t.deepEqual(HOSTS.map(cluster.servers.processOf), servers);
});

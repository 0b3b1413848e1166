// Tests the upgrade from the last release, while clients write all the time.
import { setTimeout as sleep } from 'node:timers/promises';
import { missingNamespaces } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import anyTest, { type ExecutionContext } from 'ava';
import { LAST_RELEASE, missingRelease } from '../../booted/released-programs.ts';
import { agentProcesses } from '../../daemons/cluster/host-processes.ts';
import { ReleasedHosts } from '../../daemons/cluster/released-hosts.ts';
import { DatabaseCluster, HOSTS } from '../common/database-cluster.ts';
import { surviveKilledServer } from '../common/failover-stories.ts';
import { mysqlFamily } from '../common/mysql-family.ts';
import { testsUnderWriter } from '../common/shared-cluster.ts';
import type { ServerKind } from './server-kind.ts';

/** Long enough for several statuses of the new agent. */
const WATCHED_FOR: Duration = 3_000;

const released = new ReleasedHosts();
let cluster: DatabaseCluster;

function agentOf(host: string): number | undefined {
  return agentProcesses(cluster.koi.name, host, 'mysql')[0];
}

async function upgrade(t: ExecutionContext, host: string): Promise<void> {
  const { koi, servers } = cluster;
  const look = async () => [(await cluster.untilSettled()).master, ...HOSTS.map(servers.processOf)];
  const before = await look();
  await released.upgrade(koi, host, () => cluster.untilSettled());
  // The servers are ready all the time, also while a busy host is still starting the new agent.
  await koi.until(`the agent of ${host} runs as mysql`, () => agentOf(host) !== undefined);
  const agent = agentOf(host);
  await sleep(WATCHED_FOR);
  t.deepEqual(await look(), before, koi.tell());
  t.is(agentOf(host), agent, koi.tell());
}

async function switchOver(t: ExecutionContext, target: string): Promise<void> {
  await cluster.untilSettled();
  await cluster.switchOver(target);
  t.deepEqual(await cluster.lost(), []);
}

/** Gives a standby a new disk. */
async function replaceDisk(host: string): Promise<void> {
  cluster.cutPower(host);
  cluster.servers.wipe(host);
  await cluster.koi.until(
    `${host} is not in sync`,
    ({ replicated }) => !replicated[0]?.inSync.includes(host),
  );
  cluster.boot(host);
  await cluster.untilSettled();
}

export function testUpgrade(kind: ServerKind): void {
  cluster = new DatabaseCluster(mysqlFamily(kind), {
    store: false,
    programsOf: released.programsOf,
  });
  anyTest.serial.before('install', () => released.install(HOSTS, LAST_RELEASE));
  const test = testsUnderWriter(cluster, missingNamespaces('mount'), missingRelease(LAST_RELEASE));
  anyTest.after.always('uninstall', () => released.remove());

  test('a standby and the primary are upgraded, and no server restarts', async (t) => {
    await upgrade(t, 'b');
    await upgrade(t, 'a');
    t.deepEqual(await cluster.lost(), []);
  });

  test('old and upgraded hosts copy each other, and hand over to each other', async (t) => {
    await replaceDisk('c');
    await switchOver(t, 'c');
    await replaceDisk('b');
    await surviveKilledServer(t, cluster);
    await upgrade(t, 'c');
  });
}

// Tests the upgrade from the last release, whose agents are scripts, while clients write all the time.
import { setTimeout as sleep } from 'node:timers/promises';
import { missingNamespaces, skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import anyTest, { type ExecutionContext } from 'ava';
import { agentProcesses, listProcesses } from '../cluster/host-processes.ts';
import { ReleasedHosts } from '../cluster/released-hosts.ts';
import { LAST_RELEASE, missingRelease } from '../systemd/released-programs.ts';
import { survive } from './failover-stories.ts';
import { hosts, MysqlCluster } from './mysql-cluster.ts';
import type { ServerKind } from './server-kind.ts';

/** Long enough for several statuses of the new agent. */
const WATCHED_FOR: Duration = 3_000;

const released = new ReleasedHosts();
let servers: MysqlCluster;

function agentOf(host: string): number | undefined {
  return agentProcesses(servers.koi.name, host, 'mysql')[0];
}

async function upgrade(t: ExecutionContext, host: string): Promise<void> {
  const { koi, files } = servers;
  const look = async () => [await servers.untilReady(), ...hosts.map((one) => files.serverOf(one))];
  const before = await look();
  await released.upgrade(koi, host, () => servers.untilReady());
  // The servers are ready all the time, also while a busy host is still starting the new agent.
  await koi.until(`the agent of ${host} runs as mysql`, () => agentOf(host) !== undefined);
  const agent = agentOf(host);
  await sleep(WATCHED_FOR);
  t.deepEqual(await look(), before, koi.tell());
  t.is(agentOf(host), agent, koi.tell());
  const watchers = listProcesses(koi.name, host).match(/\/watch$/gm);
  t.is(watchers?.length, 1, "only the server's parent stays");
}

async function switchOver(t: ExecutionContext, target: string): Promise<void> {
  await servers.switchOver(await servers.untilReady(), target);
  await servers.koi.until(`${target} is master`, ({ master }) => master === target);
  t.deepEqual(await servers.lost(), []);
}

/** Gives a standby a new disk. */
async function replaceDisk(host: string): Promise<void> {
  servers.killHost(host);
  servers.files.wipe(host);
  await servers.koi.until(
    `${host} is not in sync`,
    ({ replicated }) => !replicated[0]?.inSync.includes(host),
  );
  servers.startHost(host);
  await servers.untilReady();
}

export function testUpgrade(kind: ServerKind): void {
  const test = skipIfMissing(
    anyTest.serial,
    kind.missing,
    missingNamespaces('mount'),
    missingRelease(LAST_RELEASE),
  );
  anyTest.before('start', async () => {
    await released.install(hosts);
    servers = await MysqlCluster.open(kind, released);
  });
  anyTest.after.always('remove', async () => {
    await servers?.close();
    released.remove();
  });

  test('a standby and the primary are upgraded, and no server restarts', async (t) => {
    await upgrade(t, 'b');
    await upgrade(t, 'a');
    t.deepEqual(await servers.lost(), []);
  });

  test('old and upgraded hosts copy each other, and hand over to each other', async (t) => {
    await replaceDisk('c');
    await switchOver(t, 'c');
    await replaceDisk('b');
    await survive(t, servers, 'server-killed');
    await upgrade(t, 'c');
  });
}

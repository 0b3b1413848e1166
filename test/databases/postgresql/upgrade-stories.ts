// Upgrades a cluster of an earlier release host by host, daemons and agent, while a client writes.
import {
  cluster,
  failOver,
  switchOver,
  testsFrom,
  untilReady,
  upgrade,
} from './upgrade-from-release.ts';

export function testUpgradeFrom(release: string): void {
  const test = testsFrom(release);

  test('all hosts are upgraded, and no server restarts', async (t) => {
    const { master } = await untilReady();
    for (const host of [...cluster.koi.others(master), master]) await upgrade(t, host);
  });

  test('then a switchover and a failover work', async (t) => {
    const [standby = ''] = cluster.koi.others((await untilReady()).master);
    await switchOver(t, standby);
    t.not(await failOver(t), standby);
  });
}

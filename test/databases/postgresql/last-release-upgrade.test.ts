// Upgrades a cluster of the last release host by host, in the manual's order, while a client writes.
import {
  cluster,
  failOver,
  switchOver,
  test,
  untilReady,
  upgrade,
} from './upgrade-from-release.ts';

test('all hosts are upgraded, and no server restarts', async (t) => {
  const { master } = await untilReady();
  for (const host of [...cluster.koi.others(master), master]) await upgrade(t, host);
});

// `koi-setup apply` would restart a server for plain listen_addresses, and lock out the clients of other addresses.
test('the servers only show that a restart would narrow their addresses', async (t) => {
  const { runners } = await untilReady();
  const pending = runners.flatMap(({ services }) => services.map((one) => one.pendingRestart));
  t.deepEqual(new Set(pending.filter(Boolean)), new Set(['a narrower listen_addresses']));
});

test('then a switchover and a failover work', async (t) => {
  const [standby = ''] = cluster.koi.others((await untilReady()).master);
  await switchOver(t, standby);
  t.not(await failOver(t), standby);
});

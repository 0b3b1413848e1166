// Tests changes of the primary while hosts of the last release and upgraded hosts are side by side.
import { test, useReleasedCluster } from './host-installations.ts';
import { failOver, patience, switchOver, untilReady, upgrade } from './upgrade-steps.ts';
import { cluster } from './written-cluster.ts';

useReleasedCluster(patience);

/** The host that is upgraded first. */
let first = '';

test('the primary is upgraded before its standbys, and no server restarts', async (t) => {
  first = (await untilReady()).master;
  await upgrade(t, first);
});

test('a switchover works to an old host, and back to the upgraded one', async (t) => {
  const [old = ''] = cluster.others(first);
  await switchOver(t, old);
  await switchOver(t, first);
});

test('an old host replaces the upgraded primary, and an upgraded host replaces that one', async (t) => {
  const old = await failOver(t);
  t.not(old, first);
  const [second = ''] = cluster.others(first, old);
  await upgrade(t, second);
  t.true([first, second].includes(await failOver(t)));
});

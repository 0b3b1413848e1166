// Tests changes of the primary while hosts of the last release and upgraded hosts are side by side.
import {
  cluster,
  failOver,
  switchOver,
  test,
  untilReady,
  upgrade,
} from './upgrade-from-release.ts';

/** The host that is upgraded first. */
let first = '';

test('the primary is upgraded before its standbys, and no server restarts', async (t) => {
  first = (await untilReady()).master;
  await upgrade(t, first);
});

test('a switchover works to an old host, and back to the upgraded one', async (t) => {
  const [old = ''] = cluster.koi.others(first);
  await switchOver(t, old);
  await switchOver(t, first);
});

test('an old host replaces the upgraded primary, and an upgraded host replaces that one', async (t) => {
  const old = await failOver(t);
  t.not(old, first);
  const [second = ''] = cluster.koi.others(first, old);
  await upgrade(t, second);
  t.true([first, second].includes(await failOver(t)));
});

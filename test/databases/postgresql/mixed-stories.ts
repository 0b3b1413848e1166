// Tests changes of the primary while hosts of a release and upgraded hosts are side by side.
import type { ExecutionContext } from 'ava';
import { SCRIPT_RELEASE } from '../../booted/released-programs.ts';
import {
  cluster,
  failOver,
  switchOver,
  testsFrom,
  untilReady,
  upgrade,
} from './upgrade-from-release.ts';

/** The host that is upgraded first. */
let first = '';

/** The old primary still lists the upgraded host as in sync, and the old leader knows no read replicas. */
async function refuseAsReadReplica(t: ExecutionContext): Promise<void> {
  // Just after a switchover the host is rejected for another reason: it is not in sync yet.
  await untilReady();
  const undo = await cluster.change(first, { 'read-replicas': first });
  try {
    const message = /not promotable/;
    const { leader } = await cluster.koi.until(`${first} is not promotable`, ({ runners }) =>
      runners.some(({ name, rejected }) => name === first && message.test(rejected)),
    );
    t.not(leader, first);
    await t.throwsAsync(cluster.koi.admin.of(leader).promoteRunner({ runner: first }), { message });
  } finally {
    await undo();
  }
}

export function testMixedWith(release: string): void {
  const test = testsFrom(release);

  test('the primary is upgraded before its standbys, and no server restarts', async (t) => {
    first = (await untilReady()).master;
    await upgrade(t, first);
  });

  test('a switchover works to an old host, and back to the upgraded one unless it is a read replica', async (t) => {
    const [old = ''] = cluster.koi.others(first);
    await switchOver(t, old);
    if (release === SCRIPT_RELEASE) await refuseAsReadReplica(t);
    await switchOver(t, first);
  });

  test('an old host replaces the upgraded primary, and an upgraded host replaces that one', async (t) => {
    const old = await failOver(t);
    t.not(old, first);
    const [second = ''] = cluster.koi.others(first, old);
    await upgrade(t, second);
    t.true([first, second].includes(await failOver(t)));
  });
}

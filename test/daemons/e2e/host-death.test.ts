// Tests the sudden death of hosts: all their processes are killed. Another host must become master, but only
// after the lease and grace of the dead one.
import { setTimeout as sleep } from 'node:timers/promises';
import { VERSION } from '@koi/lib/base/version';
import test from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import { sourceCommit } from '../../../packaging/source-commit.ts';
import { handoversIn, scriptsRunIn } from '../cluster/overlap.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

let cluster: TestCluster;

test.before('start', async () => {
  cluster = await TestCluster.start();
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

/** Makes a runner master that is on the leader's host, or on another one. */
async function placeMaster(leads: boolean, tries = 3): Promise<{ master: string; epoch: bigint }> {
  const { leader } = await cluster.untilSettled();
  const master = leads ? leader : (cluster.others(leader)[0] ?? '');
  const { revision } = await cluster.admin.of(leader).promoteRunner({ runner: master });
  await cluster.until(
    'the order is done',
    (view) => view.revision >= revision && view.target === '',
  );
  // A machine that stands still for a second moves the role again.
  const hasMoved = (await cluster.untilSettled()).master !== master;
  return hasMoved && tries > 1 ? placeMaster(leads, tries - 1) : cluster.untilSettled(master);
}

test.serial('the leader shows the build of each daemon, but not of a dead one', async (t) => {
  const { master } = await placeMaster(true);
  const [dead = ''] = cluster.others(master);
  const untilConnected = () =>
    cluster.until('all daemons are connected', ({ electors, runners }) =>
      [...electors, ...runners].every(({ build }) => build !== undefined),
    );
  const all = await untilConnected();
  // The bundles may be older than the last commit, and a copy of the sources has none.
  const commit = sourceCommit(ROOT) === '' ? /^$/ : /^[0-9a-f]{12}(-dirty)?$/;
  for (const { build } of [...all.electors, ...all.runners]) {
    t.is(build?.version, VERSION);
    t.regex(build?.commit ?? 'none', commit);
  }
  cluster.host(dead).kill();
  await cluster.until(`only ${dead} has no build`, ({ electors, runners }) =>
    [...electors, ...runners].every(({ name, build }) => (build === undefined) === (name === dead)),
  );
  cluster.host(dead).start();
  await untilConnected();
  await cluster.untilSettled(master);
});

for (const leads of [false, true]) {
  const which = leads ? 'leads' : 'does not lead';
  test.serial(`the master's host dies while its elector ${which}`, async (t) => {
    const before = await placeMaster(leads);
    cluster.host(before.master).kill();
    const after = await cluster.untilSettled();
    t.not(after.master, before.master);
    t.not(after.leader, before.master);
    t.is(after.epoch, before.epoch + 1n);
    t.is(await cluster.answers(), after.master);
    const handover = handoversIn(cluster.log()).at(-1);
    t.is(handover?.from, before.master);
    // At least the grace, because the old master could still be running if only its network had failed.
    t.true((handover?.gap ?? 0) >= 1_000, `handed over after ${handover?.gap} ms`);
    cluster.host(before.master).start();
    t.is((await cluster.untilSettled()).master, after.master);
  });
}

test.serial('two of three hosts die: there is no master until one returns', async (t) => {
  const before = await placeMaster(true);
  const [survivor = '', other = ''] = cluster.others(before.master);
  const since = cluster.host(before.master).kill();
  cluster.host(other).kill();
  // Longer than the lease and grace: even then a minority must not elect a master.
  await sleep(3_200);
  t.is(await cluster.answers(), undefined);
  t.deepEqual(scriptsRunIn(cluster.log(), survivor, since), []);
  cluster.host(other).start();
  const after = await cluster.untilSettled();
  t.true([survivor, other].includes(after.master));
  cluster.host(before.master).start();
  await cluster.untilSettled(after.master);
});

// Tests that a master is not affected if the leader dies, stops, hangs or restarts, and that an administrator's
// commands survive the leader that accepted them. The lease is longer than the default, since a busy machine
// could miss a short one; the benchmarks measure short leases.

import { setTimeout as sleep } from 'node:timers/promises';
import { ElectorRole } from '@koi/gen/koi/cluster/v1/cluster_pb';
import test from 'ava';
import { scriptsRunIn } from '../cluster/overlap.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

let cluster: TestCluster;

test.before('start', async () => {
  cluster = await TestCluster.start({ times: { masterLease: 4_000 } });
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

/** Makes a runner master that is not on the leader's host. */
async function masterElsewhere() {
  const { leader } = await cluster.untilSettled();
  const [master = ''] = cluster.others(leader);
  await cluster.admin.of(leader).promoteRunner({ runner: master });
  return cluster.untilSettled(master);
}

function ledByAnother(leader: string) {
  return cluster.until(`another elector than ${leader} leads`, (now) => now.leader !== leader);
}

test.serial("the leader's host dies: the master does not notice", async (t) => {
  const before = await masterElsewhere();
  const since = cluster.host(before.leader).kill();
  const after = await ledByAnother(before.leader);
  t.true(after.term > before.term);
  cluster.host(before.leader).start();
  const settled = await cluster.untilSettled(before.master);
  t.is(settled.epoch, before.epoch);
  t.deepEqual(scriptsRunIn(cluster.log(), before.master, since), []);
});

test.serial(
  'the leader stops cleanly: another leads at once, and the master is not affected',
  async (t) => {
    const before = await masterElsewhere();
    const since = Date.now();
    t.is(await cluster.host(before.leader).stop('elector'), 0);
    const after = await ledByAnother(before.leader);
    cluster.host(before.leader).start();
    await cluster.untilFollows(before.leader, after.leader);
    t.is((await cluster.untilSettled(before.master)).epoch, before.epoch);
    t.deepEqual(scriptsRunIn(cluster.log(), before.master, since), []);
  },
);

test.serial('a follower stops cleanly without any effect', async (t) => {
  const before = await masterElsewhere();
  const [, follower = ''] = cluster.others(before.leader);
  const since = Date.now();
  t.is(await cluster.host(follower).stop('elector'), 0);
  cluster.host(follower).start();
  await cluster.untilFollows(follower, before.leader);
  const after = await cluster.untilSettled(before.master);
  t.is(after.term, before.term);
  t.deepEqual(scriptsRunIn(cluster.log(), before.master, since), []);
});

test.serial('the leader hangs for five seconds and returns as a follower', async (t) => {
  const before = await masterElsewhere();
  const leader = cluster.host(before.leader);
  const since = leader.signal('elector', 'SIGSTOP');
  const after = await ledByAnother(before.leader);
  await sleep(5_000 - (Date.now() - since));
  leader.signal('elector', 'SIGCONT');
  await cluster.untilFollows(before.leader, after.leader);
  const settled = await cluster.untilSettled(before.master);
  t.is(settled.leader, after.leader);
  t.is(settled.term, after.term);
  t.is(settled.epoch, before.epoch);
  const woken = settled.electors.find(({ name }) => name === before.leader);
  t.is(woken?.role, ElectorRole.FOLLOWER);
  t.deepEqual(scriptsRunIn(cluster.log(), before.master, since), []);
});

test.serial(
  'maintenance survives a change of the leader, and no script runs meanwhile',
  async (t) => {
    const before = await masterElsewhere();
    await cluster.admin.of(before.master).setMaintenance({ on: true });
    await cluster.until('all runners are in maintenance', ({ maintenance, runners }) => {
      return maintenance && runners.every((runner) => runner.maintenance);
    });
    // A status script that was ordered before maintenance may still run, but no other one.
    await sleep(1_000);
    const count = begun();
    cluster.host(before.leader).signal('elector', 'SIGKILL');
    const led = await ledByAnother(before.leader);
    t.true(led.maintenance);
    cluster.host(before.leader).start();
    await sleep(3_500);
    t.is(begun(), count);
    await cluster.admin.of(led.leader).setMaintenance({ on: false });
    const after = await cluster.untilSettled(before.master);
    t.false(after.maintenance);
    t.is(after.epoch, before.epoch);
    await cluster.untilLog('status scripts run again', () => begun() > count);
  },
);

test.serial('all electors restart: their charter is still there', async (t) => {
  const before = await cluster.untilSettled();
  const names = cluster.others();
  await Promise.all(names.map((name) => cluster.host(name).stop('elector')));
  for (const name of names) cluster.host(name).start();
  const after = await cluster.untilSettled();
  t.true(after.revision >= before.revision);
  t.true(after.term > before.term);
  t.true(after.epoch >= before.epoch);
});

test.serial('all electors are killed at once and restart', async (t) => {
  const before = await cluster.untilSettled();
  const names = cluster.others();
  for (const name of names) cluster.host(name).signal('elector', 'SIGKILL');
  for (const name of names) cluster.host(name).start();
  const after = await cluster.untilSettled();
  t.true(after.revision >= before.revision);
  t.true(after.epoch >= before.epoch);
});

function begun(): number {
  return cluster.log().filter(({ kind }) => kind === 'begin').length;
}

// Tests that services continue if only koi-runner dies, hangs or is replaced, and that they stay promoted
// exactly as long as the lease permits. The script log shows both.

import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { handoversIn, scriptsRunIn } from '../cluster/overlap.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

/** Long enough for the start of a runner on a busy machine. */
const masterLease = 6_000;

let cluster: TestCluster;

test.before('start', async () => {
  cluster = await TestCluster.start({ times: { masterLease } });
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

/** The scripts that ran on a host since a moment, except `status`. */
function disturbances(host: string, since: number): readonly string[] {
  return scriptsRunIn(cluster.log(), host, since).filter((line) => !line.includes('status'));
}

test.serial(
  'a runner that is killed and restarted within its lease affects no service',
  async (t) => {
    const before = await cluster.untilSettled();
    const since = cluster.host(before.master).signal('runner', 'SIGKILL');
    cluster.host(before.master).startDaemon('runner');
    const after = await cluster.untilSettled(before.master);
    // Longer than the rest of its lease.
    await sleep(masterLease + 500);
    t.is(after.epoch, before.epoch);
    t.deepEqual(disturbances(before.master, since), []);
  },
);

test.serial('a runner that is detached and restarted affects no service', async (t) => {
  const before = await cluster.untilSettled();
  const since = cluster.host(before.master).signal('runner', 'SIGUSR2');
  await until(() => !cluster.host(before.master).runs('runner'));
  cluster.host(before.master).startDaemon('runner');
  const after = await cluster.untilSettled(before.master);
  // Longer than the rest of its lease.
  await sleep(masterLease + 500);
  t.is(after.epoch, before.epoch);
  t.deepEqual(disturbances(before.master, since), []);
});

test.serial('after a second signal to end, koi-deadman takes the services down', async (t) => {
  const { master } = await cluster.untilSettled();
  const host = cluster.host(master);
  // It gets both signals before a script can end.
  for (const signal of ['SIGSTOP', 'SIGTERM', 'SIGINT', 'SIGCONT'] as const)
    host.signal('runner', signal);
  await cluster.until('another host is master', (seen) => ![master, ''].includes(seen.master));
  t.regex(host.tail(), /received a second request to shut down/);
  host.startDaemon('runner');
  await cluster.untilSettled();
});

test.serial(
  'if a runner stays dead, its services go down after the lease, and another is master',
  async (t) => {
    const before = await cluster.untilSettled();
    const since = cluster.host(before.master).signal('runner', 'SIGKILL');
    const after = await cluster.untilSettled();
    t.not(after.master, before.master);
    t.is(after.epoch, before.epoch + 1n);
    // With the same scripts and in the same order as koi-runner.
    t.deepEqual(disturbances(before.master, since), ['web demote', 'store demote']);
    const handover = handoversIn(cluster.log()).at(-1);
    t.is(handover?.from, before.master);
    cluster.host(before.master).startDaemon('runner');
    await cluster.untilSettled(after.master);
  },
);

test.serial(
  'a runner without its record demotes services without a status before another is master',
  async (t) => {
    const before = await cluster.untilSettled();
    const host = cluster.host(before.master);
    const since = host.signal('runner', 'SIGKILL');
    for (const name of readdirSync(host.stateDirectory)) {
      // The runner may still be writing while it ends.
      rmSync(join(host.stateDirectory, name), { recursive: true, maxRetries: 10 });
    }
    host.startDaemon('runner');
    // The leader may not know of the failure yet.
    await cluster.until('somebody is promoted anew', ({ epoch }) => epoch > before.epoch);
    await cluster.untilSettled();
    // Once web is demoted, it may start again at the same time as the store's demote.
    const demotes = disturbances(before.master, since).filter((line) => line.endsWith('demote'));
    t.deepEqual(demotes.slice(0, 2), ['web demote', 'store demote']);
  },
);

test.serial('a runner that was paused for ten seconds finds its services down', async (t) => {
  const before = await cluster.untilSettled();
  const since = cluster.host(before.master).signal('runner', 'SIGSTOP');
  await cluster.until('another host is master', ({ master }) => master !== before.master);
  t.deepEqual(disturbances(before.master, since), ['web demote', 'store demote']);
  await sleep(Math.max(0, 10_000 - (Date.now() - since)));
  const awake = cluster.host(before.master).signal('runner', 'SIGCONT');
  const after = await cluster.untilSettled();
  t.not(after.master, before.master);
  t.deepEqual(disturbances(before.master, awake), []);
});

test.serial('if a runner is killed in maintenance, its services stay as they are', async (t) => {
  const before = await cluster.untilSettled();
  const admin = cluster.admin.of(before.leader);
  await admin.setMaintenance({ on: true });
  await cluster.until('all know of the maintenance', ({ runners }) => {
    return runners.every(({ maintenance }) => maintenance);
  });
  const since = cluster.host(before.master).signal('runner', 'SIGKILL');
  // Longer than the lease and grace together.
  await sleep(masterLease + 2_500);
  const everywhere = () =>
    [before.master, ...cluster.others(before.master)].flatMap((host) => disturbances(host, since));
  t.deepEqual(everywhere(), []);
  cluster.host(before.master).startDaemon('runner');
  await cluster.until('it is heard again', ({ runners }) => {
    const { reportAge, maintenance } = runners.find(({ name }) => name === before.master) ?? {};
    return maintenance === true && reportAge?.seconds === 0n;
  });
  await admin.setMaintenance({ on: false });
  const after = await cluster.untilSettled(before.master);
  t.is(after.epoch, before.epoch);
  t.deepEqual(everywhere(), []);
});

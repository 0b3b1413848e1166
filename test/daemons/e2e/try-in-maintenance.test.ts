// Tests `koi-admin try` while koi-runner runs: it is only permitted in maintenance, it promotes only on the
// master, and afterwards everything is as before.

import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { koiAdmin, startKoiAdmin } from '../../programs/cli/koi-admin.ts';
import { serviceText, writeExecutable } from '../../programs/cli/trial-host.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

/** A process that writes to its output all the time. koi must keep reading that output. */
const TALKS = "sh -c 'while sleep 0.1; do echo still here; done' &";

let cluster: TestCluster;
let master = '';
const memories = new Map<string, string>();

test.before('start', async () => {
  cluster = await TestCluster.start({
    hosts: ['a', 'b'],
    web: false,
    times: { preset: 'patient', status: 500 },
    addServices: (host, directory, { memory }) => {
      memories.set(host, memory);
      const text = serviceText(
        memory,
        ['sleep 600 >/dev/null 2>&1 &', TALKS],
        [
          'promote) runs',
          `promote) [ ! -e ${memory}/slow ] || { mv ${memory}/slow ${memory}/sleeps; sleep 30; }; runs`,
        ],
      );
      writeExecutable(join(directory, '30-shop'), text);
    },
  });
  master = (await cluster.untilSettled()).master;
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('one master at a time', (t) => {
  t.deepEqual(cluster.faults(), []);
});

function words(host: string): readonly string[] {
  return ['--config', join(dirname(cluster.socket(host, 'runner')), 'runner.yaml'), 'try', 'shop'];
}

async function setMaintenance(on: boolean): Promise<void> {
  await cluster.admin.of(master).setMaintenance({ on });
  await cluster.until(`maintenance is ${on}`, ({ maintenance, runners }) => {
    return maintenance === on && runners.every((runner) => runner.maintenance === on);
  });
}

function memoryOf(host: string, name: string): string {
  const file = join(memories.get(host) ?? '', name);
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : '';
}

/**
 * Tests that koi-runner manages the service's processes again: they are in its cgroup, if there is one, and it
 * reads their output.
 */
async function isAtHome(t: ExecutionContext, host: string): Promise<void> {
  // koi-runner first runs the status script, and then repairs the state.
  await cluster.untilTrue('the service runs', () => memoryOf(host, 'pid') !== '');
  const own = join(cluster.host(host).stateDirectory, 'cgroup');
  if (existsSync(own)) {
    const cgroup = readFileSync(`/proc/${memoryOf(host, 'pid')}/cgroup`, 'utf8');
    const [, name = '?'] = /(koi-services-.*)/.exec(readFileSync(own, 'utf8')) ?? [];
    t.true(cgroup.includes(`${name}/shop/`), cgroup);
  }
  const heard = () =>
    cluster
      .host(host)
      .lines('runner')
      .filter((line) => line.includes('still here'));
  const before = heard().length;
  await t.notThrowsAsync(
    cluster.untilTrue('koi-runner reads its output', () => heard().length > before),
  );
}

test.serial('a trial is refused outside maintenance', async (t) => {
  const { exit, err } = await koiAdmin(words(master));
  t.is(exit, 1);
  t.regex(err, /koi-runner is running on this host.*\n.*hint: .*`koi-admin maintenance on`/);
});

test.serial('on the master the service is tried as master, and promoted again', async (t) => {
  await setMaintenance(true);
  const epoch = memoryOf(master, 'role');
  const { exit, out, err } = await koiAdmin(words(master));
  t.is(exit, 0, out + err);
  t.regex(out, /^shop is promoted: it will be taken down now, and promoted again at the end$/m);
  t.regex(out, /^ {2}kill, as after a lost lease$/m);
  t.is(memoryOf(master, 'role'), epoch);
  await isAtHome(t, master);
});

test.serial('on a backup the service is tried as a backup', async (t) => {
  const [backup = ''] = cluster.others(master);
  const { exit, out, err } = await koiAdmin(words(backup));
  t.is(exit, 0, out + err);
  t.notRegex(out, /^ {2}promote/m);
  t.regex(out, /promote and demote were not tried: this host is not master/);
  t.is(memoryOf(backup, 'role'), '');
  await isAtHome(t, backup);
});

test.serial(
  'the end of maintenance ends the trial, and the cluster repairs the service',
  async (t) => {
    const memory = memories.get(master) ?? '';
    writeFileSync(join(memory, 'slow'), '');
    const running = startKoiAdmin(words(master));
    await running.until('  promote ');
    await until(() => existsSync(join(memory, 'sleeps')));
    await cluster.admin.of(master).setMaintenance({ on: false });
    const { exit, out, err } = await running.result;
    t.is(exit, 1, out + err);
    t.regex(out, /^the trial was aborted: maintenance has ended, .*$/m);
    // Scripts that koi-runner starts at that moment may fail; then another host becomes master.
    await isAtHome(t, (await cluster.untilSettled()).master);
  },
);

test.serial('no other host is promoted before the trial has ended', async (t) => {
  await setMaintenance(true);
  const { master: holder } = await cluster.untilSettled();
  const [backup = ''] = cluster.others(holder);
  rmSync(join(memories.get(holder) ?? '', 'sleeps'), { force: true });
  writeFileSync(join(memories.get(holder) ?? '', 'slow'), '');
  const running = startKoiAdmin(words(holder));
  await running.until('  promote ');
  await until(() => existsSync(join(memories.get(holder) ?? '', 'sleeps')));
  const trials = join(cluster.host(holder).stateDirectory, 'trials/shop');
  const locks = () => readdirSync(trials).filter((name) => name.startsWith('lock.'));
  t.not(locks().length, 0);
  const { admin } = cluster;
  await admin.of(holder).setMaintenance({ on: false });
  await cluster.until(`${backup} can be master`, ({ runners }) => {
    return runners.some(({ name, rejected }) => name === backup && rejected === '');
  });
  await admin.of(holder).promoteRunner({ runner: backup });
  await until(() => memoryOf(backup, 'role') !== '');
  // The trial has run its last script when it gives up its lock. The command returns a moment later.
  t.deepEqual(locks(), []);
  t.is(memoryOf(holder, 'role'), '');
  t.regex((await running.result).out, /^the trial was aborted: maintenance has ended/m);
});

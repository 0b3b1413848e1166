// Tests three hosts whose address is a floating IP, with the example for Hetzner Cloud, the real `hcloud`, and a
// stand-in for the API.
import { copyFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { durationMs } from '@bufbuild/protobuf/wkt';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import anyTest from 'ava';
import { TestCluster } from '../../daemons/cluster/test-cluster.ts';
import { missingNetwork, TestNetwork } from '../../daemons/cluster/test-network.ts';
import { FLOATING_IP, HetznerProject } from './hetzner-project.ts';
import { EXAMPLES } from './offline-run.ts';

const test = skipIfMissing(
  anyTest.serial,
  missingNetwork(),
  missingProgram('hcloud', 'hcloud-cli'),
);

const SLOW: Duration = 4_000;

let network: TestNetwork;
let project: HetznerProject;
let cluster: TestCluster;

function addAddress(services: string): void {
  const folder = join(services, '10-address');
  mkdirSync(folder);
  copyFileSync(join(EXAMPLES, 'hetzner-floating-ip'), join(folder, 'hetzner-floating-ip'));
  const lines = [
    'agent: virtual-ip',
    'interface: eth0',
    `addresses: ${FLOATING_IP}/32`,
    'provider: hetzner-floating-ip',
    `environment-file: ${join(project.folder, 'hetzner.env')}`,
    'provider-interval: 2s',
    'status: { every: 1s }',
  ];
  writeFileSync(join(folder, 'koi-service.yaml'), `${lines.join('\n')}\n`);
}

anyTest.before('start', async () => {
  network = await TestNetwork.open(['a', 'b', 'c', 'api']);
  project = await HetznerProject.open(network, 'api');
  const lines = Object.entries(project.variables).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(join(project.folder, 'hetzner.env'), lines.join(''), { mode: 0o600 });
  cluster = await TestCluster.start({
    network,
    web: false,
    patience: 60_000,
    addServices: (_, services) => addAddress(services),
  });
});

anyTest.after.always('remove', async () => {
  await cluster?.close();
  network?.close();
  project?.remove();
  for (const file of readdirSync('/run')) {
    if (file.startsWith(`koi-${cluster?.name}-`)) rmSync(join('/run', file), { recursive: true });
  }
});

anyTest.afterEach.always('one host with the address at a time', (t) => {
  t.deepEqual(network.conflicts(FLOATING_IP), []);
  t.deepEqual(cluster.faults(), []);
});

/** The host to which the provider routes the address. */
function owner(): string | undefined {
  return project.ownerOf(FLOATING_IP)?.replace('db-3', 'c');
}

async function untilReady() {
  await cluster.untilSettled();
  return cluster.until(
    'READY, with the address at the master',
    ({ blocked, master }) => blocked.length === 0 && owner() === master,
  );
}

test('the time of a slow API becomes a part of the time that READY names', async (t) => {
  const { master } = await untilReady();
  project.change({ delay: SLOW });
  // The quicker one of the last two moves counts.
  for (const target of cluster.others(master)) {
    await cluster.admin.of(target).promoteRunner({ runner: target });
    await cluster.untilSettled(target);
    await untilReady();
  }
  project.change({ delay: 0 });
  const { blocked } = await cluster.until('a longer takeover', ({ takeover }) => {
    return takeover !== undefined && durationMs(takeover) > SLOW + 2_000;
  });
  t.deepEqual(blocked, []);
});

test('while the API is down koi is not READY, and a switchover needs force', async (t) => {
  const { master } = await untilReady();
  project.change({ isDown: true });
  await cluster.until('the cause', ({ blocked }) => /hetzner.*unavailable/.test(blocked.join()));
  const [target = ''] = cluster.others(master);
  await cluster.until('it fails on the standby', ({ runners }) =>
    runners
      .filter(({ name }) => name === target)
      .flatMap(({ services }) => services.flatMap(({ checks }) => checks))
      .some(({ text }) => /unavailable/.test(text)),
  );
  const admin = cluster.admin.of(target);
  await t.throwsAsync(admin.promoteRunner({ runner: target }), { message: /unavailable/ });
  await admin.promoteRunner({ runner: target, force: true });
  await cluster.untilSettled(target);
  t.is(owner(), master);
  project.change({ isDown: false });
  t.is((await untilReady()).master, target);
});

test('after a power cut the address follows, and comes back after a late call', async (t) => {
  const { master } = await untilReady();
  const { floatingIps } = project.now;
  network.unplug(master);
  cluster.host(master).kill();
  network.blackOut(master);
  const hasFollowed = (view: { readonly master: string }) =>
    view.master !== master && view.master === owner();
  const next = await cluster.until('the address is at the next master', hasFollowed);
  project.change({ floatingIps });
  t.is((await cluster.until('it is back there', hasFollowed)).master, next.master);
});

// Tests the agent `dns` in a cluster of real processes with BIND: the name follows the master through a switchover, a
// power cut and a pause, and a name server that is down stops nothing else.
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import { TestCluster } from '../../daemons/cluster/test-cluster.ts';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import {
  MARKER,
  missingNameServers,
  NAME,
  NameServer,
  SERVER_HOST,
  untilText,
} from './name-server.ts';

const test = skipIfMissing(anyTest.serial, missingNameServers());

let network: TestNetwork;
let server: NameServer;
let cluster: TestCluster;

function writeService(services: string, more: Readonly<Record<string, string>> = {}): void {
  const settings = { agent: 'dns', ...server.settings, interval: '1s', status: { every: '1s' } };
  mkdirSync(join(services, '60-dns'), { recursive: true });
  // JSON is valid YAML.
  writeFileSync(
    join(services, '60-dns/koi-service.yaml'),
    JSON.stringify({ ...settings, ...more }),
  );
}

function startCluster(): Promise<TestCluster> {
  const addServices = (_: string, services: string) => writeService(services);
  return TestCluster.start({ network, web: false, addServices });
}

anyTest.before('start', async () => {
  if (missingNameServers() !== undefined) return;
  network = await TestNetwork.open(['a', 'b', 'c', SERVER_HOST]);
  server = new NameServer(network, 'bind');
  await server.start();
  cluster = await startCluster();
});

anyTest.after.always('remove', async () => {
  await cluster?.close();
  await server?.remove();
  network?.close();
  for (const file of readdirSync('/run'))
    if (cluster && file.startsWith(`koi-${cluster.name}-`)) rmSync(join('/run', file));
});

/** Waits until koi is READY, and the name points to its master. */
async function settle() {
  await cluster.untilSettled();
  const view = await cluster.until('READY', ({ master, blocked }) => !!master && !blocked.length);
  await untilText(() => server.addresses(), network.addressOf(view.master));
  return view;
}

async function untilMovedFrom(former: string): Promise<string> {
  const { master } = await cluster.until('another host is promoted', ({ master, runners }) =>
    runners.some(({ name, promoted }) => name === master && name !== former && promoted),
  );
  await untilText(() => server.addresses(), network.addressOf(master));
  return master;
}

test('the name follows a switchover, with the same owner', async (t) => {
  const { master, epoch, takeover } = await settle();
  const [, owner] = /^"owner=(\S+) /.exec(server.ask(MARKER, 'TXT')) ?? [];
  t.regex(`${owner}`, new RegExp(`^${cluster.name}-[0-9a-f]{12}$`));
  t.true(Number(takeover?.seconds) >= 7, 'the TTL is part of the takeover');
  const [target = ''] = cluster.others(master);
  await cluster.until('all checks pass', ({ runners }) =>
    runners.every(({ services }) =>
      services.every(({ checks }) => checks.every(({ text }) => !text)),
    ),
  );
  await cluster.admin.of(target).promoteRunner({ runner: target });
  t.is(await untilMovedFrom(master), target);
  t.is(server.ask(MARKER, 'TXT'), `"owner=${owner} epoch=${epoch + 1n}"`);
});

test('a changed record is repaired, also after a restart of koi-runner', async (t) => {
  const { master } = await settle();
  const [owner] = server.ask(MARKER, 'TXT').split(' ');
  cluster.host(master).signal('runner', 'SIGKILL');
  cluster.host(master).startDaemon('runner');
  server.update(`delete ${NAME} A`, `add ${NAME} 5 A 192.0.2.77`);
  await settle();
  t.is(server.ask(MARKER, 'TXT').split(' ')[0], owner);
});

test('the name follows a power cut', async (t) => {
  const { master } = await settle();
  network.unplug(master);
  cluster.host(master).kill();
  await untilMovedFrom(master);
  network.plug(master);
  cluster.host(master).start();
  await settle();
  t.deepEqual(cluster.faults(), []);
});

test('without the name server the master still moves, and the name follows later', async (t) => {
  const { master } = await settle();
  await server.stop();
  await cluster.until('the check fails', ({ blocked }) => /did not respond/.test(`${blocked}`));
  const [target = ''] = cluster.others(master);
  await cluster.until('it fails on a standby', ({ runners }) =>
    runners
      .filter(({ name }) => name === target)
      .flatMap(({ services }) => services.flatMap(({ checks }) => checks))
      .some(({ text }) => /did not respond/.test(text)),
  );
  // Clients would stay with the former master.
  await t.throwsAsync(cluster.admin.of(master).promoteRunner({ runner: target }), {
    message: /did not respond/,
  });
  await cluster.host(master).stop('runner');
  const view = await cluster.untilSettled();
  t.not(view.master, master);
  cluster.host(master).startDaemon('runner');
  await server.start();
  t.is((await settle()).master, view.master);
});

test('a master that wakes from a pause leaves the name alone', async (t) => {
  const { master } = await settle();
  const paused = network.processesOf(master);
  for (const id of paused) signalProcess(id, 'SIGSTOP');
  network.unplug(master);
  await untilMovedFrom(master);
  const marker = server.ask(MARKER, 'TXT');
  const serial = server.ask('example.com', 'SOA');
  network.plug(master);
  for (const id of paused) signalProcess(id, 'SIGCONT');
  await settle();
  // On a busy machine the woken host may cause another election, whose master then writes the name.
  t.true(
    server.ask('example.com', 'SOA') === serial ||
      epochIn(server.ask(MARKER, 'TXT')) > epochIn(marker),
  );
});

function epochIn(marker: string): number {
  return Number(/epoch=(\d+)/.exec(marker)?.[1]);
}

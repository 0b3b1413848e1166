// Tests the agent `virtual-ip` on three hosts with their own network and a neighbour: the address is on one
// host at most, whichever hosts or daemons fail, and the neighbour follows it without asking.

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { writeAgentFolder } from '../cluster/agent-folder.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { missingNetwork, TestNetwork } from '../cluster/test-network.ts';

const hosts = ['a', 'b', 'c'] as const;
const addresses = ['192.0.2.10', '2001:db8::10'] as const;
/** On this port every host answers with its name. */
const port = 8_080;

/** On this one it accepts connections, and never answers. */
const silentPort = 8_081;

const lookEvery = 20;
/** Several times as long as the master needs to list a new connection. */
const listedWithin = 3_000;

const test = skipIfMissing(anyTest.serial, missingNetwork());

let network: TestNetwork;
let cluster: TestCluster | undefined;

anyTest.before('start', async () => {
  network = await TestNetwork.open([...hosts, 'neighbour']);
  // The neighbour keeps known hardware addresses for an hour, so it only changes them when it is told to.
  for (const family of ['ipv4', 'ipv6']) {
    const setting = `/proc/sys/net/${family}/neigh/eth0/base_reachable_time_ms`;
    network.run('neighbour', 'sh', '-c', `echo 3600000 >${setting}`);
  }
  for (const host of hosts) {
    const program = `net.createServer((s) => s.end('${host}')).listen(${port}, '::');
      net.createServer((s) => s.on('error', () => {})).listen(${silentPort}, '::')`;
    network.start(host, process.execPath, '-e', program);
  }
  cluster = await TestCluster.start({
    network,
    web: false,
    addServices: (_, services) => {
      const settings = { interface: 'eth0', addresses: ['192.0.2.10/32', '2001:db8::10/128'] };
      writeAgentFolder(services, 'virtual-ip', settings);
    },
  });
});

anyTest.after.always('remove', async () => {
  await cluster?.close();
  network?.close();
  const name = cluster?.name;
  for (const file of readdirSync('/run')) {
    if (name !== undefined && file.startsWith(`koi-${name}-`)) rmSync(join('/run', file));
  }
});

anyTest.afterEach.always('one host with the address at a time', (t) => {
  if (cluster === undefined) return;
  t.deepEqual(
    addresses.flatMap((address) => network.conflicts(address)),
    [],
  );
  t.deepEqual(cluster.faults(), []);
});

/** The host that answers when the neighbour calls an address. Empty if none does. */
function answerAt(address: string): string {
  const call = `exec 3<>/dev/tcp/${address}/${port} && cat <&3`;
  try {
    // With a socket as its input, bash may read .bashrc, which can take longer than this.
    return network.run('neighbour', 'timeout', '2', 'bash', '--norc', '-c', call);
  } catch {
    return '';
  }
}

function explain(): string {
  const beliefs = network.run('neighbour', 'ip', 'neigh', 'show');
  const changes = network.changes.map((change) => JSON.stringify(change)).join('\n');
  return `${beliefs}\n${changes}\n${cluster?.tell()}`;
}

/** Waits until one host has all the addresses, and no other host has any. */
async function untilHeldBy(is: (host: string) => boolean): Promise<string> {
  let holder = '';
  await until(
    () => {
      const [first = '', ...others] = new Set(
        addresses.map((address) => `${network.holders(address)}`),
      );
      holder = first;
      return others.length === 0 && is(first);
    },
    { what: 'one host has all the addresses', every: lookEvery, explain },
  );
  return holder;
}

/** Waits until the cluster is settled, and the neighbour has talked to the master. */
async function settle() {
  if (cluster === undefined) throw new Error('the cluster has not started');
  const { master } = await cluster.untilSettled();
  await untilHeldBy((host) => host === master);
  for (const address of addresses) {
    await until(() => answerAt(address) === master, {
      what: `${master} answers at ${address}`,
      every: lookEvery,
      explain,
    });
  }
  return { cluster, master, others: cluster.others(master) };
}

/** Waits until another host has the addresses, and tests that the neighbour knows this without having asked. */
async function untilFollowed(t: ExecutionContext, before: string): Promise<string> {
  const after = await untilHeldBy((host) => host !== '' && host !== before);
  // The neighbour has sent nothing since it talked to the old master, so it can only have been told.
  const mac = network.macOf(after);
  for (const address of addresses) {
    await until(
      () => {
        return network.neighbour('neighbour', address) === mac;
      },
      { what: `the neighbour has followed ${address} to ${after}`, every: lookEvery, explain },
    );
    t.is(await until(() => answerAt(address) || undefined, { every: lookEvery, explain }), after);
  }
  return after;
}

test('an administrator moves the address: the neighbour follows', async (t) => {
  const { cluster, master, others } = await settle();
  const [target = ''] = others;
  await cluster.admin.of(target).promoteRunner({ runner: target });
  t.is(await untilFollowed(t, master), target);
});

test('only koi-runner is killed: its deadman takes the address away', async (t) => {
  const { cluster, master } = await settle();
  cluster.host(master).signal('runner', 'SIGKILL');
  await untilFollowed(t, master);
  cluster.host(master).startDaemon('runner');
});

test('a master that is cut off removes the address in time', async (t) => {
  const { master } = await settle();
  network.unplug(master);
  t.teardown(() => network.plug(master));
  await untilFollowed(t, master);
});

/** A client that waits for an answer, and so sends nothing. It ends when its connection does. */
async function waitingClient(address: string): Promise<ChildProcess> {
  const call = `exec 3<>/dev/tcp/${address}/${silentPort} && echo connected && exec cat <&3 2>/dev/null`;
  const client = network.start('neighbour', 'bash', '--norc', '-c', call);
  if (client.stdout !== null) await once(client.stdout, 'data');
  return client;
}

test('the host loses its power: the next one wakes the clients', async (t) => {
  const { cluster, master, others } = await settle();
  // As ufw does. Some wrong sequence numbers pass by chance, so there are several clients.
  const chain = 'add table inet own; add chain inet own in { type filter hook input priority 0; }';
  network.run('neighbour', '/usr/sbin/nft', `${chain}; add rule inet own in ct state invalid drop`);
  const clients = await Promise.all(
    addresses.flatMap((one) => [one, one, one, one]).map(waitingClient),
  );
  await sleep(listedWithin);
  network.unplug(master);
  cluster.host(master).kill();
  network.blackOut(master);
  await untilFollowed(t, master);
  const areWoken = () => clients.every(({ exitCode }) => exitCode === 1);
  await until(areWoken, { what: 'the clients have their error', every: lookEvery, explain });
  t.regex(
    others.flatMap((host) => cluster.host(host).lines('runner')).join(),
    /waking 8 client connections/,
  );
  network.boot(master);
  cluster.host(master).start();
  await settle();
});

test('an address that another program has removed is put back', async (t) => {
  const { cluster, master } = await settle();
  const { epoch } = await cluster.untilSettled();
  const [address] = addresses;
  const before = network.changes.length;
  network.run(master, 'ip', 'address', 'del', `${address}/32`, 'dev', 'eth0');
  const isBack = () =>
    network.changes.slice(before).some((one) => one.address === address && one.present);
  await until(isBack, { what: 'the address is back', every: lookEvery, explain });
  t.is((await cluster.untilSettled()).epoch, epoch);
});

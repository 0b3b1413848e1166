// Tests the agent `redis` on three hosts with koi and real servers: only one server accepts writes, whatever happens
// to hosts and networks, and the guarantees for data hold.

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { recommendedProxy } from '../applications/applications-page.ts';
import { writeAgentFolder } from '../cluster/agent-folder.ts';
import { stayInSync } from '../cluster/in-sync.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { TestNetwork } from '../cluster/test-network.ts';
import { ask, infoOf, missing, RedisFiles } from './redis-files.ts';
import { RedisWriter } from './redis-writer.ts';

const test = skipIfMissing(anyTest.serial, missing);
const hosts = ['a', 'b', 'c'] as const;
const patience = 30_000;
const password = 'secret';

let network: TestNetwork;
let files: RedisFiles;
let cluster: TestCluster;

anyTest.before('start', async () => {
  files = new RedisFiles(hosts, password);
  network = await TestNetwork.open([...hosts, 'client']);
  cluster = await TestCluster.start({
    network,
    patience,
    web: false,
    addServices: (host, services) => {
      writeAgentFolder(services, 'redis', files.settingsOf(host));
    },
  });
});

anyTest.after.always('remove', async () => {
  await cluster?.close();
  network?.close();
  files?.remove();
  if (cluster !== undefined) forget(`koi-${cluster.name}-`);
});

/** Starts HAProxy on the client's host with the configuration in docs/guides/applications.md. */
function startProxy(): void {
  const text = recommendedProxy('redis');
  const file = join(files.folder, 'haproxy.cfg');
  const addressed = text.replaceAll(
    /\b([abc]):6379/g,
    (_, host) => `${network.addressOf(host)}:6379`,
  );
  writeFileSync(file, addressed.replace('PASSWORD', password));
  network.start('client', '/usr/sbin/haproxy', '-db', '-f', file);
}

/** Waits until one server accepts writes and all others follow it. Returns its host. */
async function settle(): Promise<string> {
  const { master } = await cluster.untilSettled();
  await cluster.until('all replicas follow the master', () => {
    return cluster.others(master).every((host) => {
      return (
        infoOf(network, host, 'master_host') === network.addressOf(master) &&
        infoOf(network, host, 'master_link_status') === 'up'
      );
    });
  });
  await cluster.until('all hosts are in sync', stayInSync(hosts));
  return master;
}

/** A host dies, and loses its files below /run. */
function kill(host: string): void {
  cluster.host(host).kill();
  forget(`koi-${cluster.name}-${host}-`);
}

function forget(beginning: string): void {
  for (const name of readdirSync('/run')) {
    if (name.startsWith(beginning)) rmSync(join('/run', name), { recursive: true });
  }
}

/** Waits until another host's server accepts writes. Returns that host. */
async function untilNext(before: string): Promise<string> {
  const { master } = await cluster.until('another host is promoted', ({ master, runners }) => {
    return master !== before && runners.some(({ name, promoted }) => name === master && promoted);
  });
  return master;
}

/** Writes a key, and waits until all hosts have it. */
async function write(t: ExecutionContext, master: string, key: string): Promise<void> {
  t.is(ask(network, master, 'set', key, '1'), 'OK');
  await cluster.until(`all have ${key}`, () => {
    return hosts.every((host) => ask(network, host, 'get', key) === '1');
  });
}

function startWriter(t: ExecutionContext, client: string, ...addresses: string[]): RedisWriter {
  const writer = new RedisWriter(network.enter(client), addresses);
  t.teardown(() => writer.end());
  return writer;
}

/** The keys of acknowledged writes that a host's server does not have. */
function lostAt(host: string, writer: RedisWriter): readonly string[] {
  const there = new Set(ask(network, host, 'keys', '*').split('\n'));
  return writer.written.map(({ key }) => key).filter((key) => !there.has(key));
}

test('from nothing: one server takes writes, the others copy it', async (t) => {
  const master = await settle();
  await write(t, master, 'first');
  for (const host of cluster.others(master)) {
    t.regex(ask(network, host, 'set', 'first', '2'), /^READONLY/);
  }
  const id = infoOf(network, master, 'process_id');
  t.regex(readFileSync(`/proc/${id}/status`, 'utf8'), /^Uid:\t(?!0\t)/m);
  t.false(readFileSync(`/proc/${id}/cmdline`, 'utf8').includes(password));
});

test('a planned switchover loses no acknowledged write, and HAProxy follows it', async (t) => {
  const master = await settle();
  startProxy();
  const writer = startWriter(t, 'client', '127.0.0.1');
  await writer.untilWrites(patience);
  const moment = performance.now();
  const [target = ''] = cluster.others(master);
  await cluster.admin.of(target).promoteRunner({ runner: target });
  t.is(await untilNext(master), target);
  await writer.untilWrites(patience);
  writer.end();
  t.log(`${Math.round(writer.gapSince(moment))} ms without an acknowledged write`);
  t.deepEqual(lostAt(target, writer), []);
});

test('if the master dies, the host with the most data takes over, and the dead one comes back', async (t) => {
  const master = await settle();
  // By priority, the first of them would be chosen.
  const [behind = '', complete = ''] = cluster.others(master);
  network.dropBetween(master, behind);
  t.is(ask(network, master, 'set', 'last', '1'), 'OK');
  await cluster.until('a replica has it', () => ask(network, complete, 'get', 'last') === '1');
  network.unplug(master);
  kill(master);
  network.blackOut(master);
  network.passAll();
  t.is(ask(network, behind, 'get', 'last'), '');
  t.is(await untilNext(master), complete);
  t.is(ask(network, complete, 'get', 'last'), '1');
  network.boot(master);
  cluster.host(master).start();
  t.is(await settle(), complete);
  t.is(ask(network, master, 'get', 'last'), '1');
});

test('a master that is cut off stops accepting writes before another one starts', async (t) => {
  const master = await settle();
  const inside = startWriter(t, master, '127.0.0.1');
  const outside = startWriter(
    t,
    'client',
    ...cluster.others(master).map((host) => network.addressOf(host)),
  );
  await inside.untilWrites(patience);
  const server = infoOf(network, master, 'run_id');
  network.unplug(master);
  const next = await untilNext(master);
  await outside.untilWrites(patience);
  outside.end();
  const last = inside.written.at(-1)?.at ?? 0;
  const first = outside.written[0]?.at ?? 0;
  t.true(last < first, `both took writes for ${last - first} ms`);
  network.plug(master);
  t.is(await settle(), next);
  inside.end();
  t.is(infoOf(network, master, 'run_id'), server, 'it was demoted without a restart');
  // Writes that only the old master had are gone, and no later write is.
  t.deepEqual(lostAt(master, outside), []);
  t.true(lostAt(next, inside).length > 0);
});

test('all hosts fail at once, and one has lost its disk: it does not become master', async (t) => {
  const master = await settle();
  await write(t, master, 'kept');
  for (const host of hosts) kill(host);
  files.wipe('a');
  for (const host of hosts) cluster.host(host).start();
  const next = await settle();
  t.not(next, 'a');
  for (const host of hosts) t.is(ask(network, host, 'get', 'kept'), '1');
});

// Tests what only Redis does on three hosts with koi. test/databases/common has the failures that all databases share.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { recommendedProxy } from '../applications/applications-page.ts';
import { DatabaseCluster, HOSTS } from '../common/database-cluster.ts';
import { PLAIN_PASSWORD, redis, redisCliOn } from '../common/redis.ts';
import { testsOn } from '../common/shared-cluster.ts';
import { type Client, Writer } from '../common/writer.ts';
import { ask, infoOf } from './redis-files.ts';

const cluster = new DatabaseCluster(redis(PLAIN_PASSWORD));
const test = testsOn(cluster);

/** Starts HAProxy on the client's host with the configuration in docs/guides/applications.md. */
function startProxy(): void {
  const text = recommendedProxy('redis');
  const file = join(cluster.servers.files.folder, 'haproxy.cfg');
  const addressed = text.replaceAll(
    /\b([abc]):6379/g,
    (_, host) => `${cluster.network.addressOf(host)}:6379`,
  );
  writeFileSync(file, addressed.replace('PASSWORD', PLAIN_PASSWORD));
  cluster.network.start('client', '/usr/sbin/haproxy', '-db', '-f', file);
}

const settle = async () => (await cluster.untilSettled()).master;

/** Writes a key, and waits until all hosts have it. */
async function write(t: ExecutionContext, master: string, key: string): Promise<void> {
  t.is(ask(cluster.network, master, 'set', key, '1'), 'OK');
  await cluster.koi.until(`all have ${key}`, () => {
    return HOSTS.every((host) => ask(cluster.network, host, 'get', key) === '1');
  });
}

function startWriter(t: ExecutionContext, client: Client): Writer {
  const writer = new Writer(client);
  t.teardown(() => writer.end());
  return writer;
}

test('from nothing: one server takes writes, the others copy it', async (t) => {
  const master = await settle();
  await write(t, master, 'first');
  for (const host of cluster.koi.others(master)) {
    t.regex(ask(cluster.network, host, 'set', 'first', '2'), /^READONLY/);
  }
  const id = infoOf(cluster.network, master, 'process_id');
  t.regex(readFileSync(`/proc/${id}/status`, 'utf8'), /^Uid:\t(?!0\t)/m);
  t.false(readFileSync(`/proc/${id}/cmdline`, 'utf8').includes(PLAIN_PASSWORD));
});

test('a planned switchover loses no acknowledged write, and HAProxy follows it', async (t) => {
  const master = await settle();
  startProxy();
  const writer = startWriter(t, { ...redisCliOn(cluster.network, 'client'), fatal: /./ });
  await writer.untilWrites();
  const moment = performance.now();
  const [target = ''] = cluster.koi.others(master);
  await cluster.promote(target);
  t.is(await cluster.untilReplaced(master), target);
  await writer.untilWrites();
  writer.end();
  t.log(`${Math.round(writer.gapSince(moment))} ms without an acknowledged write`);
  t.deepEqual(writer.missingIn(cluster.servers.keys(target)), []);
});

test('if the master dies, the host with the most data takes over, and the dead one comes back', async (t) => {
  const master = await settle();
  // By priority, the first of them would be chosen.
  const [behind = '', complete = ''] = cluster.koi.others(master);
  cluster.network.dropBetween(master, behind);
  t.is(ask(cluster.network, master, 'set', 'last', '1'), 'OK');
  await cluster.koi.until(
    'a replica has it',
    () => ask(cluster.network, complete, 'get', 'last') === '1',
  );
  cluster.cutPower(master);
  cluster.network.passAll();
  t.is(ask(cluster.network, behind, 'get', 'last'), '');
  t.is(await cluster.untilReplaced(master), complete);
  t.is(ask(cluster.network, complete, 'get', 'last'), '1');
  cluster.boot(master);
  t.is(await settle(), complete);
  t.is(ask(cluster.network, master, 'get', 'last'), '1');
});

test('a master that is cut off is demoted without a restart, and loses the writes that only it had', async (t) => {
  const master = await settle();
  const inside = startWriter(t, redisCliOn(cluster.network, master));
  await inside.untilWrites();
  const server = infoOf(cluster.network, master, 'run_id');
  cluster.network.unplug(master);
  const next = await cluster.untilReplaced(master);
  cluster.network.plug(master);
  t.is(await settle(), next);
  t.is(infoOf(cluster.network, master, 'run_id'), server);
  t.notDeepEqual(inside.missingIn(cluster.servers.keys(next)), []);
});

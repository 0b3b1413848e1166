// Tests settings and releases that need a restart: koi names them, and `koi-admin restart` applies them while a client
// writes all the time.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { DatabaseCluster, HOSTS } from '../common/database-cluster.ts';
import { POSTGRESQL } from '../common/postgresql.ts';
import { testsUnderWriter } from '../common/shared-cluster.ts';

const cluster = new DatabaseCluster(POSTGRESQL, {
  hasOwnMounts: true,
  times: { preset: 'patient' },
});
const test = testsUnderWriter(cluster);

/** Writes a setting to the configuration of all hosts, and makes the servers read it. */
function configure(line: string): void {
  for (const host of HOSTS) {
    cluster.servers.configure(host, line);
    cluster.servers.ask(host, 'select pg_reload_conf()');
  }
}

/** Waits until all hosts report that this needs a restart. */
function untilPending(text: string): Promise<Cluster> {
  return cluster.koi.until(`all report that "${text}" needs a restart`, ({ runners }) =>
    runners.every(({ services }) => {
      return services.find(({ name }) => name === 'postgresql')?.pendingRestart === text;
    }),
  );
}

async function restart(...words: readonly string[]): Promise<readonly string[]> {
  const elector = `unix:${cluster.koi.socket('a', 'elector')}`;
  const { exit, out, err } = await koiAdmin(['restart', ...words, '--elector', elector]);
  if (exit !== 0) throw new Error(`${out}${err}`);
  return [...out.matchAll(/^(?:stopping|another host is taking over from) \w+/gm)].map(
    ([step]) => step,
  );
}

test('new settings and a new release are applied with a single switchover', async (t) => {
  const { master } = await cluster.untilSettled();
  const [one = '', other = ''] = cluster.koi.others(master);
  await untilPending('');
  for (const host of HOSTS) cluster.servers.files.replaceProgram(host);
  configure('max_connections = 120');
  await untilPending('max_connections, the new release');
  await cluster.writer.untilWrites();
  const moment = performance.now();
  const steps = await restart();
  const { master: next } = await cluster.untilSettled();
  t.deepEqual(
    steps,
    [one, other]
      .map((host) => `stopping ${host}`)
      .concat(`another host is taking over from ${master}`, `stopping ${master}`),
  );
  await cluster.writer.untilWrites();
  t.log(`${Math.round(cluster.writer.gapSince(moment))} ms without a confirmed row`);
  for (const host of HOSTS) t.is(cluster.servers.ask(host, 'show max_connections'), '120');
  await untilPending('');
  t.deepEqual(cluster.missingOn(next), []);
  t.deepEqual(cluster.faults(), []);
});

test('a lower max_connections reaches the next primary first, and then the standbys', async (t) => {
  const { master } = await cluster.untilSettled();
  configure('max_connections = 50\nshared_buffers = 20MB');
  await untilPending('max_connections, shared_buffers');
  const moment = performance.now();
  await restart();
  await cluster.writer.untilWrites();
  t.log(`${Math.round(cluster.writer.gapSince(moment))} ms without a confirmed row`);
  const { master: next } = await cluster.untilSettled();
  t.not(next, master);
  t.is(cluster.servers.ask(next, 'show max_connections'), '50');
  for (const host of HOSTS) t.is(cluster.servers.ask(host, 'show shared_buffers'), '20MB');
  await untilPending('');
  for (const host of HOSTS) t.is(cluster.servers.ask(host, 'show max_connections'), '50', host);
  t.is((await cluster.untilSettled()).master, next);
});

// Tests settings and releases that need a restart: koi names them, and `koi-admin restart` applies them while a client
// writes all the time.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { koiAdmin } from '../cli/koi-admin.ts';
import { test } from './namespaced-test.ts';
import {
  cluster,
  files,
  hosts,
  missingRows,
  sql,
  untilInSync,
  useWrittenCluster,
  writer,
} from './written-cluster.ts';

const patience = 120_000;
useWrittenCluster(patience, true);

/** Writes a setting to the configuration of all hosts, and makes the servers read it. */
function configure(line: string): void {
  for (const host of hosts) {
    const file = join(files.folder, host, 'configuration/postgresql.conf');
    writeFileSync(file, `${readFileSync(file, 'utf8')}${line}\n`);
    sql(host, 'select pg_reload_conf()');
  }
}

/** Waits until all hosts report that this needs a restart. */
function untilPending(text: string): Promise<Cluster> {
  return cluster.until(`all report that "${text}" needs a restart`, ({ runners }) =>
    runners.every(({ services }) => {
      return services.find(({ name }) => name === 'postgresql')?.pendingRestart === text;
    }),
  );
}

async function restart(...words: readonly string[]): Promise<readonly string[]> {
  const elector = `unix:${cluster.socket('a', 'elector')}`;
  const { exit, out, err } = await koiAdmin(['restart', ...words, '--elector', elector]);
  if (exit !== 0) throw new Error(`${out}${err}`);
  return [...out.matchAll(/^(?:stopping|another host takes over from) \w+/gm)].map(
    ([step]) => step,
  );
}

test('new settings and a new release are applied with a single switchover', async (t) => {
  const { master } = await cluster.untilSettled();
  const [one = '', other = ''] = cluster.others(master);
  await untilPending('');
  for (const host of hosts) files.replaceProgram(host);
  configure('max_connections = 60');
  await untilPending('max_connections, the new release');
  await writer.untilWrites(performance.now(), patience);
  const moment = performance.now();
  const steps = await restart();
  const { master: next } = await cluster.untilSettled();
  t.deepEqual(
    steps,
    [one, other]
      .map((host) => `stopping ${host}`)
      .concat(`another host takes over from ${master}`, `stopping ${master}`),
  );
  await writer.untilWrites(performance.now(), patience);
  t.log(`${Math.round(writer.gapSince(moment))} ms without a confirmed row`);
  for (const host of hosts) t.is(sql(host, 'show max_connections'), '60');
  await untilPending('');
  t.deepEqual(missingRows(next), []);
  t.deepEqual(cluster.faults(), []);
});

test('a lower max_connections reaches the next primary first, and then the standbys', async (t) => {
  const { master } = await untilInSync();
  configure('max_connections = 50\nshared_buffers = 20MB');
  await untilPending('max_connections, shared_buffers');
  const moment = performance.now();
  await restart();
  await writer.untilWrites(performance.now(), patience);
  t.log(`${Math.round(writer.gapSince(moment))} ms without a confirmed row`);
  const { master: next } = await untilInSync();
  t.not(next, master);
  t.is(sql(next, 'show max_connections'), '50');
  for (const host of hosts) t.is(sql(host, 'show shared_buffers'), '20MB');
  await untilPending('');
  for (const host of hosts) t.is(sql(host, 'show max_connections'), '50', host);
  t.is((await untilInSync()).master, next);
});

// Measures what 32 clients of pgbench notice behind the agent pgbouncer: in switchovers, and in a rolling restart after
// the servers' program was replaced.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, WallTime } from '@koi/lib/base/time';
import { PooledCluster, SERVERS } from '../databases/pgbouncer/pooled-cluster.ts';
import { type Figure, median, type Result, worst } from './figure.ts';

/** How long the clients work undisturbed between two switchovers. */
const CALM: Duration = 1_000;

/** For the slowest transaction of a switchover. */
const WAIT_MAX: Duration = 500;

export const pooledFigure: Figure = {
  name: 'pgbouncer',
  rounds: 100,
  async measure(rounds, note) {
    const cluster = new PooledCluster('shared_buffers = 128MB\n');
    try {
      await cluster.start();
      const setup = cluster.client('app', 'pgbench', '--initialize', '--scale=10');
      if ((await setup.ended) !== 0) throw new Error(setup.output);
      const switchovers = await underLoad(cluster, 'switchover', rounds, async () =>
        note(`to ${await cluster.switchToNext()}`),
      );
      for (const host of SERVERS) cluster.files.replaceProgram(host);
      return [
        ...switchovers,
        ...(await underLoad(cluster, 'minor upgrade', 1, () => cluster.admin('restart'))),
      ];
    } finally {
      await cluster.close();
    }
  },
};

async function underLoad(
  cluster: PooledCluster,
  name: string,
  rounds: number,
  act: () => Promise<unknown>,
): Promise<readonly Result[]> {
  const { folder } = cluster.files;
  cluster.servers.ask((await cluster.untilSettled()).master, 'truncate pgbench_history');
  const client = cluster.client(
    'app',
    'pgbench',
    '-n',
    '-c32',
    '-T3600',
    '--log',
    `--log-prefix=${join(folder, name)}`,
  );
  const starts: WallTime[] = [];
  await sleep(CALM);
  for (let round = 0; round < rounds; round += 1) {
    starts.push(Date.now());
    await act();
    await cluster.untilSettled();
    await sleep(CALM);
  }
  const { committed, errors } = await client.finish();
  const stored = Number(
    cluster.servers.ask(
      (await cluster.untilSettled()).master,
      'select count(*) from pgbench_history',
    ),
  );
  const log = readdirSync(folder).find((file) => file.startsWith(name)) ?? name;
  const waits = longestWaits(readFileSync(join(folder, log), 'utf8'), starts);
  return [
    {
      what: `pgbouncer, ${name}: errors of clients`,
      value: errors.length,
      unit: 'errors',
      bound: 0,
      remark: errors[0] ?? `${committed} transactions`,
    },
    {
      what: `pgbouncer, ${name}: lost commits`,
      value: committed - stored,
      unit: 'rows',
      bound: 0,
      remark: '',
    },
    {
      what: `pgbouncer, ${name}: the slowest transaction, median of ${rounds}`,
      value: median(waits),
      bound: rounds > 1 ? WAIT_MAX : Number.POSITIVE_INFINITY,
      remark: `at worst ${Math.round(worst(waits))} ms`,
    },
  ];
}

/** The slowest transaction that has ended in each round, by pgbench's log. */
function longestWaits(log: string, starts: readonly WallTime[]): readonly Duration[] {
  const waits = starts.map(() => 0);
  for (const line of log.split('\n')) {
    const [, , took = 0, , second = 0, microsecond = 0] = line.split(' ').map(Number);
    const round = starts.findLastIndex((start) => start <= second * 1_000 + microsecond / 1_000);
    if (round >= 0) waits[round] = Math.max(waits[round] ?? 0, took / 1_000);
  }
  return waits;
}

// Measures what koi costs an idle host: memory, CPU time and sent data, for both daemons at default times in a
// healthy cluster of three hosts on one kernel. The scripts and helpers that the daemons start are counted
// separately. Other load on the machine, or on the one that hosts it, can double the CPU time of such short work. So
// the CPU time is compared with that of bare streams, measured in the same minute.

import { spawn } from 'node:child_process';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Duration } from '@koi/lib/base/time';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import { BareStreams } from './bare-streams.ts';
import type { Figure, Result } from './figure.ts';
import { costOf, type HostCost, PARTS, readHost } from './host-cost.ts';
import { MEMORY_MAX } from './idle-hosts.ts';
import { inMemory } from './in-memory.ts';

const HOSTS = ['a', 'b', 'c'] as const;

/** Sends requests like those of load balancers and Prometheus, from a host of its own. */
const WATCHERS = fileURLToPath(new URL('./http-watchers.ts', import.meta.url));

/** Long enough to compile the code that runs often, and to free the memory that only the start needed. */
const WARM_UP: Duration = 90_000;

/** The length of one round, in which six status scripts run, one every ten seconds. */
const LASTS: Duration = 60_000;

/** `last-release` has the bound on CPU time. */
const CPU_MAX = Number.POSITIVE_INFINITY;

/** In KB a second. */
const SENT_MAX = 8;

export const costsFigure: Figure = {
  name: 'costs',
  rounds: 2,
  async measure(rounds, note) {
    const network = await TestNetwork.open([...HOSTS, 'client']);
    const bare = await BareStreams.start();
    try {
      const times = { preset: 'default', status: 10_000 } as const;
      const cluster = await inMemory(() =>
        TestCluster.start({ network, http: true, web: false, times }),
      );
      try {
        const { master, leader } = await cluster.untilSettled();
        console.log(
          `  costs: ${leader} leads, ${master} is master; ${WARM_UP / 1_000} s to warm up`,
        );
        await sleep(WARM_UP);
        const costs: ComparedCost[] = [];
        const watched: ComparedCost[] = [];
        for (let round = 0; round < rounds; round += 1) {
          for (const into of [costs, watched]) {
            const end = into === watched ? watch(cluster, network) : () => {};
            const found = await measureHosts(cluster, network, bare);
            end();
            for (const cost of found) console.log(`  costs: ${describeCost(cost)}`);
            into.push(...found);
          }
          note(`load ${loadavg()[0]?.toFixed(1)}; the second of each host while it was watched`);
        }
        return [...resultsOf('idle host', costs), ...resultsOf('watched host', watched)];
      } finally {
        await cluster.close();
      }
    } finally {
      bare.close();
      network.close();
    }
  },
};

/**
 * Sends requests to each host: three load balancers every second, and Prometheus every 15 s. Returns a function that
 * stops this.
 */
function watch(cluster: TestCluster, network: TestNetwork): () => void {
  const addresses = HOSTS.map((host) => cluster.httpAddress(host));
  const [command = '', ...words] = [...network.enter('client'), process.execPath, WATCHERS];
  const child = spawn(command, [...words, ...addresses], { stdio: 'inherit' });
  return () => void child.kill();
}

/** The cost of a host, with the CPU time of bare streams in the same period, in seconds a minute. */
interface ComparedCost extends HostCost {
  readonly bare: number;
}

async function measureHosts(
  cluster: TestCluster,
  network: TestNetwork,
  streams: BareStreams,
): Promise<readonly ComparedCost[]> {
  const read = () => HOSTS.map((host) => readHost(cluster.name, host, network));
  const [before, bareBefore] = [read(), streams.cpu];
  await sleep(LASTS);
  const [after, bareAfter] = [read(), streams.cpu];
  const bare = (60_000 * (bareAfter - bareBefore)) / LASTS;
  return HOSTS.map((host, index) => ({ ...costOf(host, before[index], after[index]), bare }));
}

function cpuOf({ cpu }: HostCost): number {
  return PARTS.reduce((all, part) => all + cpu[part], 0);
}

function describeCost(cost: ComparedCost): string {
  const { host, cpu, memory, sent, bare } = cost;
  const parts = PARTS.map((part) => {
    return `${part} ${cpu[part].toFixed(2)} s/min ${memory[part].toFixed(1)} MB`;
  });
  const all = `${cpuOf(cost).toFixed(2)} s/min, bare streams ${bare.toFixed(2)}`;
  return `${host}: ${parts.join(', ')}; in all ${all}; sends ${sent.toFixed(1)} KB/s`;
}

/** The results of the host with the highest cost. */
function resultsOf(who: string, costs: readonly ComparedCost[]): readonly Result[] {
  const worst = (
    what: string,
    unit: string,
    bound: number,
    value: (cost: ComparedCost) => number,
  ) => {
    const [most] = costs.toSorted((one, other) => value(other) - value(one));
    if (most === undefined) throw new Error('nothing was measured');
    return { what, unit, bound, value: value(most), remark: describeCost(most) } satisfies Result;
  };
  return [
    worst(`${who}, memory (PSS)`, 'MB', MEMORY_MAX, ({ memory }) =>
      PARTS.reduce((all, part) => all + memory[part], 0),
    ),
    worst(`${who}, CPU beside bare streams`, '×', CPU_MAX, (cost) => cpuOf(cost) / cost.bare),
    worst(`${who}, sent a second`, 'KB', SENT_MAX, ({ sent }) => sent),
  ];
}

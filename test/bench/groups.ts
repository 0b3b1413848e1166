// Measures service groups, with two groups whose masters are on different hosts. When one host dies, it measures how
// long that group has no master, and checks that the other group is not disturbed. It also measures what a second
// group costs an idle host.

import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { GroupFolders } from '../daemons/cluster/group-folders.ts';
import { handoversIn, overlapsIn, scriptsRunIn } from '../daemons/cluster/overlap.ts';
import { killedLine } from '../daemons/cluster/promotion-log.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import { type Figure, worst } from './figure.ts';
import { costOf, type HostCost, PARTS, readHost } from './host-cost.ts';
import { inMemory } from './in-memory.ts';

const HOSTS = ['a', 'b', 'c'] as const;

/** The same bound as for a cluster without groups. */
const FAILOVER_MAX: Duration = 2_950;

const MEMORY_MAX = 6;
/** Seconds a minute. */
const CPU_MAX = 0.8;

const WARM_UP: Duration = 30_000;
const LASTS: Duration = 60_000;

async function bothMasters(cluster: TestCluster) {
  const { master: main } = await cluster.untilSettled();
  const { groups } = await cluster.until('the group has a master', ({ groups: [group] }) => {
    return group?.runners.some(({ name, promoted }) => name === group.master && promoted) ?? false;
  });
  return { main, group: groups[0]?.master ?? '' };
}

export const groupFailoverFigure: Figure = {
  name: 'group-failover',
  rounds: 10,
  async measure(rounds, note) {
    const folders = new GroupFolders();
    const cluster = await TestCluster.start({
      times: { preset: 'default', status: 1_000 },
      addServices(host, directory, folder) {
        folders.note(host, directory, folder);
        folders.write();
      },
    });
    try {
      const times: Duration[] = [];
      let disturbed = 0;
      for (let round = 0; round < rounds; round += 1) {
        const { main, group } = await bothMasters(cluster);
        if (main === group) throw new Error('both groups have one master');
        const before = handoversIn(folders.log()).length;
        const lostAt = cluster.host(group).kill();
        appendFileSync(folders.logFile, killedLine(group, lostAt));
        await until(() => handoversIn(folders.log()).length !== before, { every: 20 });
        times.push((handoversIn(folders.log())[before]?.at ?? Number.NaN) - lostAt);
        cluster.host(group).start();
        // If one host is now master of both groups, move one of them. The next round would otherwise kill both
        // masters.
        const now = await bothMasters(cluster);
        disturbed += scriptsRunIn(cluster.log(), main, lostAt).length + Number(now.main !== main);
        const [free = ''] = cluster.others(main);
        if (now.group === main) {
          await cluster.admin.of(free).promoteRunner({ runner: free, group: 'web' });
          await cluster.until('the group has moved', ({ groups }) => groups[0]?.master === free);
        }
        note(`${times.at(-1)?.toFixed(0)} ms`);
      }
      const overlaps = overlapsIn(folders.log()).map(({ lasts }) => lasts);
      const remark = `${rounds} rounds`;
      return [
        {
          what: "host killed that is one group's master",
          value: worst(times),
          bound: FAILOVER_MAX,
          remark: `worst of ${rounds}`,
        },
        {
          what: 'the same: scripts of the other group',
          value: disturbed,
          unit: '',
          bound: 0,
          remark,
        },
        { what: 'the same: overlap', value: worst(overlaps), bound: 0, remark },
      ];
    } finally {
      await cluster.close();
    }
  },
};

/**
 * Measures two clusters with the same services at the same time, one of them with a group. One after the other would
 * be unfair, since the machine's speed varies.
 */
export const groupCostFigure: Figure = {
  name: 'group-cost',
  rounds: 4,
  async measure(rounds, note) {
    const clusters = [await openCluster(), await openCluster()] as const;
    try {
      const costs: (readonly Cost[])[] = [];
      for (let round = 0; round < rounds; round += 1) {
        const [grouped, plain] = round % 2 === 0 ? clusters : clusters.toReversed();
        if (grouped === undefined || plain === undefined) throw new Error('there are two');
        for (const { folders } of clusters) folders.remove();
        grouped.folders.write();
        plain.folders.write(false);
        await bothMasters(grouped.cluster);
        const [and = [], without = []] = await measureHosts([grouped, plain]);
        costs.push(and.map((cost, index) => difference(cost, without[index])));
        const most = dearest(costs.slice(-1));
        note(`${most.memory.toFixed(1)} MB, ${most.cpu.toFixed(2)} s/min`);
      }
      const { memory, cpu } = dearest(costs);
      const remark = `mean of ${rounds}, of the host that it costs most`;
      return [
        { what: 'a second group, memory', value: memory, unit: 'MB', bound: MEMORY_MAX, remark },
        { what: 'a second group, CPU a minute', value: cpu, unit: 's', bound: CPU_MAX, remark },
      ];
    } finally {
      for (const { close } of clusters) await close();
    }
  },
};

interface Cost {
  readonly memory: number;
  readonly cpu: number;
}

type MeasuredCluster = Awaited<ReturnType<typeof openCluster>>;

async function openCluster() {
  const network = await TestNetwork.open([...HOSTS]);
  const folders = new GroupFolders();
  const cluster = await inMemory(() =>
    TestCluster.start({
      network,
      http: true,
      web: false,
      times: { preset: 'default', status: 10_000 },
      addServices: (host, directory, folder) => folders.note(host, directory, folder),
    }),
  );
  await cluster.untilSettled();
  const close = async () => {
    await cluster.close();
    network.close();
  };
  return { cluster, folders, network, close };
}

async function measureHosts(
  clusters: readonly MeasuredCluster[],
): Promise<readonly (readonly Cost[])[]> {
  const read = () =>
    clusters.map(({ cluster, network }) =>
      HOSTS.map((host) => readHost(cluster.name, host, network)),
    );
  await sleep(WARM_UP);
  const before = read();
  await sleep(LASTS);
  return read().map((hosts, cluster) =>
    hosts.map((reading, index) => {
      const cost = costOf(HOSTS[index] ?? '', before[cluster]?.[index], reading);
      return { memory: sum(cost.memory), cpu: sum(cost.cpu) };
    }),
  );
}

function sum(parts: HostCost['cpu']): number {
  return PARTS.reduce((all, part) => all + parts[part], 0);
}

function difference(cost: Cost, other?: Cost): Cost {
  if (other === undefined) throw new Error('both clusters have the same hosts');
  return { memory: cost.memory - other.memory, cpu: cost.cpu - other.cpu };
}

/** The highest cost of any host, on average over all rounds. */
function dearest(rounds: readonly (readonly Cost[])[]): Cost {
  const means = (read: (cost: Cost) => number) =>
    HOSTS.map(
      (_, host) =>
        rounds.reduce((all, costs) => all + read(costs[host] ?? { memory: NaN, cpu: NaN }), 0) /
        rounds.length,
    );
  return {
    memory: Math.max(...means(({ memory }) => memory)),
    cpu: Math.max(...means(({ cpu }) => cpu)),
  };
}

// Measures many small services in ten priorities: a switchover, and the time until all are down after a lost lease, by
// koi-runner and by koi-deadman alone. Their scripts do almost nothing, so the time is koi's own.
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration, Instant } from '@koi/lib/base/time';
import { hostProcesses } from '../daemons/cluster/host-processes.ts';
import { readKeptLease } from '../daemons/cluster/kept-lease.ts';
import { actions } from '../daemons/cluster/service-folder.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { type Figure, median, type Result, worst } from './figure.ts';
import { memoryOf } from './host-cost.ts';
import { inMemory } from './in-memory.ts';

interface Size {
  readonly count: number;
  /** After this time, another host may be promoted. */
  readonly grace: Duration;
  /** The longest time until all services are down. */
  readonly downMax: Duration;
}

/** Numbers of services, each with a `demoteGrace` that the check `demotes-in-time` accepts on a slow machine. */
const SIZES: readonly Size[] = [
  { count: 10, grace: 1_000, downMax: 1_000 },
  { count: 50, grace: 2_000, downMax: 1_000 },
  { count: 100, grace: 4_000, downMax: 2_000 },
];
const PRIORITIES = 10;

function partsOf({ downMax }: Size) {
  return {
    switchover: { what: 'a switchover', bound: 3_000, unit: 'ms' },
    byRunner: { what: 'down by koi-runner', bound: downMax, unit: 'ms' },
    byDeadman: { what: 'down by koi-deadman', bound: downMax, unit: 'ms' },
    killed: { what: 'killed instead of demoted', bound: 0, unit: '' },
  } as const;
}

type Part = keyof ReturnType<typeof partsOf>;

/** `memory`: of the master's daemons and of the processes that wait for scripts, in megabytes. */
type Round = Readonly<Record<Part | 'memory', number>>;

export const manyServicesFigure: Figure = {
  name: 'many-services',
  rounds: 3,
  places: SIZES.length,
  async measure(rounds, note) {
    const results: Result[] = [];
    for (const size of SIZES) {
      const { count } = size;
      const measured: Round[] = [];
      for (let round = 0; round < rounds; round += 1) {
        const one = await measureRound(size);
        measured.push(one);
        note(
          `${count} services down in ${one.byRunner.toFixed(0)} ms, ${one.memory.toFixed(0)} MB`,
        );
      }
      for (const [part, { what, ...limit }] of Object.entries(partsOf(size))) {
        const values = measured.map((one) => one[part as Part]);
        const remark = `median ${median(values).toFixed(0)}`;
        results.push({
          what: `${count} services: ${what}`,
          value: worst(values),
          ...limit,
          remark,
        });
      }
    }
    return results;
  },
};

async function measureRound({ count, grace }: Size): Promise<Round> {
  const notes = new Map<string, string>();
  const cluster = await inMemory(() =>
    TestCluster.start({
      passive: ['c'],
      web: false,
      wires: true,
      times: { status: 10_000, demoteGrace: grace },
      lookEvery: 500,
      addServices: (host, directory, { memory }) => {
        notes.set(host, join(memory, `small-${host}`));
        if (host !== 'c') writeSmallServices(directory, join(memory, `small-${host}`), count);
      },
    }),
  );
  const noted = (host: string, action: string) => statSync(`${notes.get(host)}.${action}`);
  let killed = 0;

  /** Makes the master lose its lease, and returns how long after that its last script has run. */
  async function loseLease(master: string, fault: () => void): Promise<Duration> {
    const stops = noted(master, 'stop').size;
    fault();
    await untilPromoted(cluster, count, otherThan(master));
    killed += noted(master, 'stop').size - stops;
    const downAt: Instant = Math.max(
      noted(master, 'demote').mtimeMs,
      noted(master, 'stop').mtimeMs,
    );
    return downAt - readKeptLease(cluster.host(master).stateDirectory).end;
  }

  try {
    const { master: first } = await cluster.untilSettled();
    const second = otherThan(first);
    await untilPromoted(cluster, count, first);
    const memory = hostProcesses(cluster.name, first).reduce((sum, id) => sum + memoryOf(id), 0);
    const orderedAt = Date.now();
    await cluster.admin.of('c').promoteRunner({ runner: second });
    await untilPromoted(cluster, count, second);
    const switchover = noted(second, 'promote').mtimeMs - orderedAt;
    const byRunner = await loseLease(second, () => cluster.cut(second));
    cluster.mend(second);
    await cluster.untilSettled(first);
    const byDeadman = await loseLease(first, () => cluster.host(first).signal('runner', 'SIGKILL'));
    return { switchover, byRunner, byDeadman, killed, memory };
  } finally {
    await cluster.close();
  }
}

function otherThan(host: string): string {
  return host === 'a' ? 'b' : 'a';
}

function untilPromoted(cluster: TestCluster, count: number, host: string) {
  return cluster.until(`${host} has promoted ${count} services`, ({ master, runners }) => {
    const { services = [] } = runners.find(({ name }) => name === host) ?? {};
    const promoted = services.filter(({ state }) => state === ServiceState.PROMOTED);
    return master === host && promoted.length === count;
  });
}

/** Each script adds one byte to the file `notes`.ACTION. A program that prints the time would cost more than koi. */
function writeSmallServices(directory: string, notes: string, count: number): void {
  for (const action of actions) writeFileSync(`${notes}.${action}`, '');
  // The store service of the cluster is the first one.
  for (let index = 1; index < count; index += 1) {
    const entry = join(directory, `${10 + (index % PRIORITIES)}-small-${index}`);
    mkdirSync(entry);
    for (const action of actions)
      writeFileSync(join(entry, action), `#!/bin/sh\necho >>'${notes}.${action}'\n`, {
        mode: 0o755,
      });
  }
}

// Measures how many small services a host can run: the time until all are promoted, and the time until all are down
// after a lost lease. Their scripts do almost nothing, so the time is koi's own.
import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { hostProcesses } from '../cluster/host-processes.ts';
import { readKeptLease } from '../cluster/kept-lease.ts';
import { actions } from '../cluster/service-folder.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { type Figure, type Result, worst } from './figure.ts';
import { memoryOf } from './host-cost.ts';
import { inMemory } from './in-memory.ts';

const counts = [20, 50, 63] as const;

/** How long a host may take to promote all services, and the interval between checks. */
const riseBound: Duration = 20_000;
const lookEvery: Duration = 100;

/** demoteGrace at default times: after that another host may be promoted. */
const downBound: Duration = 1_000;

interface Round {
  readonly rise: Duration;
  readonly down: Duration;
  /** Memory of the host's daemons and of the processes that wait for scripts, in megabytes. */
  readonly memory: number;
  readonly leasesLost: number;
}

export const manyServicesFigure: Figure = {
  name: 'many-services',
  rounds: 1,
  places: counts.length,
  async measure(rounds, note) {
    const results: Result[] = [];
    for (const count of counts) {
      const measured: Round[] = [];
      for (let round = 0; round < rounds; round += 1) {
        const one = await measureHost(count);
        measured.push(one);
        note(
          `${count} services promoted in ${one.rise.toFixed(0)} ms, down in ${one.down.toFixed(0)} ms`,
        );
      }
      const worstOf = (part: keyof Round): number => worst(measured.map((one) => one[part]));
      const remark = `${worstOf('memory').toFixed(0)} MB, the elector included`;
      results.push(
        { what: `${count} services promoted`, value: worstOf('rise'), bound: riseBound, remark },
        {
          what: `${count} services down after a lost lease`,
          value: worstOf('down'),
          bound: downBound,
          remark: '',
        },
        {
          what: `leases lost with ${count} services`,
          value: worstOf('leasesLost'),
          unit: '',
          bound: 0,
          remark: '',
        },
      );
    }
    return results;
  },
};

async function measureHost(count: number): Promise<Round> {
  let demoted = '';
  const cluster = await inMemory(() =>
    TestCluster.start({
      hosts: ['a'],
      web: false,
      wires: true,
      times: { status: 10_000 },
      addServices: (host, directory, { memory }) => {
        if (host === 'a') demoted = join(memory, 'demoted');
        writeSmallServices(directory, memory, count);
      },
    }),
  );
  try {
    const { began, epoch } = await untilPromoted(cluster, count);
    const rise = performance.now() - began;
    const memory = hostProcesses(cluster.name, 'a').reduce((sum, id) => sum + memoryOf(id), 0);
    cluster.cut('a');
    const { stateDirectory } = cluster.host('a');
    const down = await untilDown(cluster, demoted, count);
    return { rise, down: down - readKeptLease(stateDirectory).end, memory, leasesLost: epoch - 1 };
  } finally {
    await cluster.close();
  }
}

/**
 * Waits until every service is promoted. Returns the time at which the first election was seen, and the present
 * epoch.
 */
async function untilPromoted(cluster: TestCluster, count: number) {
  let began: Duration | undefined;
  const look = async () => {
    const view = await cluster.admin.cluster(['a']);
    if (view !== undefined && view.epoch > 0n) began ??= performance.now();
    const promoted = (view?.runners[0]?.services ?? []).filter(
      ({ state }) => state === ServiceState.PROMOTED,
    );
    // One more than `count`, since the cluster also has the store service.
    return promoted.length > count && { began: began ?? 0, epoch: Number(view?.epoch) };
  };
  const wait = { what: `${count} services are promoted`, limit: 3 * riseBound, every: lookEvery };
  return await until(look, { ...wait, explain: () => cluster.tell() });
}

/** Waits until every service has been demoted or killed. Returns the time of the last one. */
async function untilDown(cluster: TestCluster, file: string, count: number): Promise<number> {
  const demoted = (): number => readFileSync(file, 'utf8').split('\n').length - 1;
  await until(() => existsSync(file) && demoted() >= count, {
    what: `${count} services are demoted`,
    limit: riseBound,
    every: lookEvery,
    explain: () => cluster.tell(),
  });
  return statSync(file).mtimeMs;
}

function writeSmallServices(directory: string, memory: string, count: number): void {
  for (let index = 0; index < count; index += 1) {
    const entry = join(directory, `small-${index}`);
    mkdirSync(entry);
    for (const action of actions) {
      // Uses only shell built-ins: a program that prints the time would cost more than everything else.
      const body = action === 'demote' ? `echo "$KOI_SERVICE" >>'${memory}/demoted'\n` : '';
      writeFileSync(join(entry, action), `#!/bin/sh\n${body}exit 0\n`);
      chmodSync(join(entry, action), 0o755);
    }
  }
}

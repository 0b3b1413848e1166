// Measures how soon a demotion starts after the end of a lease, whatever else the host is doing: from the end of the
// lease by the runner's own clock to the first line of the first demote script.
import { cpSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import { busyBodies, setBusy, writeBusyService } from '../daemons/cluster/busy-service.ts';
import { readKeptLease } from '../daemons/cluster/kept-lease.ts';
import { overlapsIn } from '../daemons/cluster/overlap.ts';
import type { LogLine } from '../daemons/cluster/promotion-log.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { type Figure, median, type Result, worst } from './figure.ts';
import { inMemory } from './in-memory.ts';
import { StillDisk } from './still-disk.ts';

const BOUND: Duration = 50;

/** What the host is doing when the lease ends. */
interface Load {
  readonly name: string;
  /** The body of the promoted service's status script, in sh. */
  readonly status: string;
}

const loads: readonly Load[] = [
  { name: 'nothing else going on', status: ':' },
  { name: 'a hanging status', status: busyBodies.hangs },
  { name: 'a hanging status that ignores SIGTERM', status: busyBodies.ignoresTerm },
  { name: 'one flood of 100 MB after another', status: busyBodies.floods },
];

/** Cuts the master off from all electors in each round. */
export const leaseEndFigure: Figure = {
  name: 'lease-end',
  rounds: 10,
  async measure(rounds, note) {
    const results = await measureLoads(loads, rounds, note, undefined);
    const disk = openDisk(note);
    if (disk === undefined) return results;
    try {
      const load = { name: 'a disk that stands still', status: ':' };
      return [...results, ...(await measureLoads([load], rounds, note, disk))];
    } finally {
      disk.close();
    }
  },
};

/** Opens a disk that can be frozen. Not every machine allows that; the measurement with a disk is then left out. */
function openDisk(note: (round: string) => void): StillDisk | undefined {
  try {
    return StillDisk.open();
  } catch (error) {
    const why = error instanceof Error ? error.message.trim() : String(error);
    note(`not measured with a disk that stands still, which needs root and loop devices: ${why}`);
    return undefined;
  }
}

/** `disk` is for all files that may be on a disk; undefined leaves them where they usually are. */
async function measureLoads(
  these: readonly Load[],
  rounds: number,
  note: (round: string) => void,
  disk: StillDisk | undefined,
): Promise<readonly Result[]> {
  const memories = new Map<string, string>();
  const cluster = await startCluster(memories, disk);
  try {
    const results: Result[] = [];
    for (const { name, status } of these) {
      const delays: Duration[] = [];
      for (let round = 0; round < rounds; round += 1) {
        delays.push(await loseLease({ cluster, status, memories, disk }));
        note(`${name}: ${delays.at(-1)?.toFixed(0)} ms`);
      }
      const middle = median(delays).toFixed(0);
      const remark = `worst of ${rounds}, median ${middle} ms; up to 12 ms are the clock's step`;
      results.push({
        what: `lease end to demote, ${name}`,
        value: worst(delays),
        bound: BOUND,
        remark,
      });
    }
    const overlap = worst(overlapsIn(cluster.log()).map(({ lasts }) => lasts));
    const where = disk === undefined ? '' : ', a disk that stands still';
    const remark = `${these.length * rounds} rounds`;
    return [...results, { what: `overlap, lease end${where}`, value: overlap, bound: 0, remark }];
  } finally {
    disk?.thaw();
    await cluster.close();
  }
}

function startCluster(
  memories: Map<string, string>,
  disk: StillDisk | undefined,
): Promise<TestCluster> {
  return inMemory(() =>
    TestCluster.start({
      wires: true,
      web: false,
      addServices: (host, directory, folder) => {
        memories.set(host, folder.memory);
        writeBusyService(folder);
        if (disk !== undefined) moveToDisk(host, directory, disk);
      },
    }),
  );
}

/** Moves a host's services, its elector's state and its daemons' logs to the disk. */
function moveToDisk(host: string, servicesDirectory: string, disk: StillDisk): void {
  const home = join(servicesDirectory, '..');
  const there = join(disk.directory, host);
  mkdirSync(join(there, 'elector'), { recursive: true });
  cpSync(servicesDirectory, join(there, 'services'), { recursive: true });
  rmSync(servicesDirectory, { recursive: true });
  for (const name of ['services', 'elector', 'elector.log', 'runner.log']) {
    symlinkSync(join(there, name), join(home, name));
  }
}

/** Cuts the master off, and returns how long after the end of its lease the first demote script started. */
async function loseLease(round: {
  readonly cluster: TestCluster;
  readonly status: string;
  readonly memories: ReadonlyMap<string, string>;
  readonly disk: StillDisk | undefined;
}): Promise<Duration> {
  const { cluster, status, memories, disk } = round;
  const { master } = await cluster.untilSettled();
  const memory = memories.get(master) ?? '';
  const since = Date.now();
  const began = (action: string) => (line: LogLine) =>
    line.kind === 'begin' && line.host === master && line.action === action && line.at >= since;
  setBusy(memory, 'status', status);
  await cluster.untilLog('the busy service is asked for its status', (lines) =>
    lines.some((line) => began('status')(line) && line.kind === 'begin' && line.service === 'busy'),
  );
  disk?.freeze();
  cluster.cut(master);
  await cluster.untilLog('a demotion has begun', (lines) => lines.some(began('demote')));
  const { end } = readKeptLease(cluster.host(master).stateDirectory);
  const begun = cluster.log().find(began('demote'));
  setBusy(memory, 'status', undefined);
  disk?.thaw();
  cluster.mend(master);
  await cluster.untilSettled();
  return (begun?.at ?? Number.NaN) - end;
}

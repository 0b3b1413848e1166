// Measures what it costs to compare 20,000 unchanged files between two hosts, and how soon a change shows.
import { cpSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { DIRECTORY, FilesCluster } from '../daemons/files/files-cluster.ts';
import { type Figure, median, type Result, worst } from './figure.ts';
import { cpuWithChildren } from './host-cost.ts';

const COUNT = 20_000;
const IDLE_MINUTES = 2;

const MAKE_FILES = `mkdir /srv/app; cd /srv/app
  for directory in $(seq ${COUNT / 100}); do
    mkdir $directory; for file in $(seq 100); do echo $directory $file >$directory/file-$file.php; done
  done`;

/** Returns the CPU seconds a minute of each host's runner, with the programs that it starts. */
async function idleCosts(files: FilesCluster): Promise<readonly number[]> {
  await files.untilReady('a');
  // The first survey reads all files, and the second one finds that they have settled.
  await sleep(35_000);
  const runners = files.holders.map(
    (host) => files.processesOf(host, /^koi-runner\b/)[0] ?? Number.NaN,
  );
  const before = runners.map(cpuWithChildren);
  await sleep(IDLE_MINUTES * 60_000);
  return runners.map((id, index) => (cpuWithChildren(id) - (before[index] ?? 0)) / IDLE_MINUTES);
}

/** Returns the time from a new file on the master to BLOCKED. */
async function timeToVerdict(files: FilesCluster, round: number): Promise<Duration> {
  await files.untilReady('a');
  const start = performance.now();
  files.type('a', `touch /srv/app/new-${round}`);
  await files.cluster.until('BLOCKED', ({ blocked }) => blocked.length > 0);
  const time = performance.now() - start;
  files.type('b', `touch /srv/app/new-${round}`);
  return time;
}

async function compare(
  files: FilesCluster,
  rounds: number,
  note: (text: string) => void,
): Promise<Result[]> {
  const without = await idleCosts(files);
  files.configure(`directory: ${DIRECTORY}\nsame: { packages: [bash], paths: [/srv/app] }`);
  const costs = await idleCosts(files);
  const times: Duration[] = [];
  for (let round = 0; round < rounds; round += 1) {
    times.push(await timeToVerdict(files, round));
    note(`BLOCKED after ${Math.round(times.at(-1) ?? 0)} ms`);
  }
  const added = costs.map((cost, index) => cost - (without[index] ?? 0));
  return [
    {
      what: `comparing ${COUNT} unchanged files, on the costlier host`,
      value: worst(added) * 1_000,
      unit: 'CPU ms/min',
      bound: 500,
      remark: `koi-runner without them: ${Math.round(worst(without) * 1_000)}`,
    },
    {
      what: 'a new file on the master gives BLOCKED, worst',
      value: worst(times),
      bound: 60_000,
      remark: `median ${Math.round(median(times))}`,
    },
  ];
}

export const comparedFilesFigure: Figure = {
  name: 'compared-files',
  rounds: 3,
  async measure(rounds, note) {
    const files = await FilesCluster.start({
      settings: `directory: ${DIRECTORY}`,
      prepare: { a: MAKE_FILES, b: MAKE_FILES },
      // Each host has a /var/lib of its own.
      equip: (host, hosts) =>
        cpSync('/var/lib/dpkg', hosts.pathOn(host, '/var/lib/dpkg'), { recursive: true }),
    });
    try {
      return await compare(files, rounds, note);
    } finally {
      await files.close();
    }
  },
};

// Measures how long there is no master after an administrator stops one, either only the unit or the whole host. It
// uses three booted hosts with the package installed, at default times, and the scripts' clock.
import type { Duration } from '@koi/lib/base/time';
import { GuestCluster } from '../booted/guest-cluster.ts';
import { trialPackage } from '../booted/trial-package.ts';
import { overlapsIn } from '../daemons/cluster/overlap.ts';
import { type Figure, median, type Result, worst } from './figure.ts';

/** The command that stops the master, and the one that brings it back. */
interface Way {
  readonly line: string;
  readonly comesBack: (cluster: GuestCluster, name: string) => Promise<unknown>;
}

const ways: readonly Way[] = [
  {
    line: 'systemctl stop koi-runner',
    comesBack: (cluster, name) => cluster.guest(name).type('systemctl start koi-runner'),
  },
  {
    line: 'systemctl poweroff',
    comesBack: async (cluster, name) => {
      await cluster.guest(name).ended;
      await cluster.switchOn(name);
    },
  },
];

/** Measures `systemctl stop` and a shutdown of the master's host. */
export const handoverSystemdFigure: Figure = {
  name: 'handover-systemd',
  rounds: 10,
  async measure(rounds, note) {
    const cluster = await GuestCluster.openReady(trialPackage(), 'masterLease: 1600ms');
    try {
      const gaps = new Map<Way, Duration[]>(ways.map((way) => [way, []]));
      for (let round = 0; round < rounds; round += 1) {
        const told: string[] = [];
        for (const [way, known] of gaps) {
          const gap = await handOver(cluster, way);
          known.push(gap);
          told.push(`${gap.toFixed(1)} ms after ${way.line}`);
        }
        note(`nobody is master for ${told.join(', for ')}`);
      }
      const remark = `of ${rounds}`;
      const results = [...gaps].flatMap(([{ line }, known]): readonly Result[] => [
        { what: `${line}, nobody is master, median`, value: median(known), bound: 100, remark },
        { what: `${line}, nobody is master, worst`, value: worst(known), bound: 300, remark },
      ]);
      const overlap = worst(overlapsIn(cluster.log()).map(({ lasts }) => lasts));
      return [...results, { what: 'overlap, masters stopped', value: overlap, bound: 0, remark }];
    } finally {
      await cluster.close();
    }
  },
};

async function handOver(cluster: GuestCluster, { line, comesBack }: Way): Promise<Duration> {
  const { master } = await cluster.untilSettled();
  const since = Date.now();
  // The shutdown may kill the process that runs this command.
  await cluster.guest(master).attempt(line);
  const { from, gap } = await cluster.untilHandover(since);
  if (from !== master) throw new Error(`${from} has handed over, not ${master}`);
  await comesBack(cluster, master);
  return gap;
}

// Measures upgrades of the master's koi-runner on a busy machine. They are planned restarts, like those of the
// package, and must neither run a script nor move the role.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { startBusyLoops } from '../daemons/cluster/busy-loops.ts';
import { scriptsRunIn } from '../daemons/cluster/overlap.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { type Figure, median, worst } from './figure.ts';

/** Number of processes that always want a processor. With the cluster's own load, the load average is about 11. */
const LOOPS = 9;

/** Longer than a lease, so that any effect of a restart shows. */
const AFTERWARDS: Duration = 2_500;

export const upgradeFigure: Figure = {
  name: 'upgrade',
  async measure(rounds, note) {
    const cluster = await TestCluster.start();
    const endLoops = startBusyLoops(LOOPS);
    const touched: string[] = [];
    const starts: Duration[] = [];
    try {
      for (let round = 0; round < rounds; round += 1) {
        const { master, epoch } = await cluster.untilSettled();
        const host = cluster.host(master);
        const since = host.signal('runner', 'SIGUSR2');
        await until(() => !host.runs('runner'));
        const gone = Date.now();
        host.startDaemon('runner');
        await sleep(AFTERWARDS);
        const after = await cluster.untilSettled();
        const scripts = scriptsRunIn(cluster.log(), master, since).filter(
          (line) => !line.includes('status'),
        );
        if (after.epoch !== epoch || scripts.length > 0) {
          touched.push(
            `round ${round + 1}: epoch ${epoch} to ${after.epoch}, ${scripts.join(', ')}`,
          );
        }
        const start = startedAt(host.lines('runner')) - gone;
        starts.push(start);
        note(`the next koi-runner took ${start} ms to start`);
      }
    } finally {
      endLoops();
      await cluster.close();
    }
    const took = `start: median ${Math.round(median(starts))} ms, worst ${Math.round(worst(starts))} ms`;
    return [
      {
        what: `upgrades of the master beside ${LOOPS} busy loops that touched a service`,
        value: touched.length,
        unit: '',
        bound: 0,
        remark: touched[0] ?? `of ${rounds}; ${took}`,
      },
    ];
  },
};

/** When the newest koi-runner started to report. */
function startedAt(lines: readonly string[]): number {
  const line = lines.findLast((text) => text.includes('reports to'));
  return line === undefined ? Number.NaN : Number(new Date(JSON.parse(line).time));
}

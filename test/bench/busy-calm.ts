// Checks that a healthy but busy host keeps its role: while 32 loops compete for the CPUs, the master must not
// change, and only status scripts may run.
import { setTimeout as sleep } from 'node:timers/promises';
import { startBusyLoops } from '../daemons/cluster/busy-loops.ts';
import { scriptsRunIn } from '../daemons/cluster/overlap.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { busyLoops } from './busy.ts';
import type { Figure } from './figure.ts';
import { inMemory } from './in-memory.ts';

const hosts = ['a', 'b', 'c'];

/** Runs for the given number of minutes at default times. */
export const busyCalmFigure: Figure = {
  name: 'busy-calm',
  rounds: 10,
  minutes: true,
  async measure(minutes, note) {
    const cluster = await inMemory(() => TestCluster.start({ hosts, times: { status: 1_000 } }));
    let endLoops = () => {};
    try {
      const before = await cluster.untilSettled();
      endLoops = startBusyLoops(busyLoops);
      const since = Date.now();
      for (let minute = 0; minute < minutes; minute += 1) {
        await sleep(60_000);
        note(`${disturbances(cluster, since).length} scripts beside status`);
      }
      const run = disturbances(cluster, since);
      const after = await cluster.untilSettled();
      const remark = `${minutes} minutes, default times, ${hosts.length} hosts on this machine`;
      const epochs = Number(after.epoch - before.epoch);
      const load = `beside ${busyLoops} busy loops`;
      return [
        { what: `needless failovers ${load}`, value: epochs, unit: '', bound: 0, remark },
        {
          what: `run beside status ${load}`,
          value: run.length,
          unit: 'scripts',
          bound: 0,
          remark: run.slice(0, 10).join(', '),
        },
      ];
    } finally {
      endLoops();
      await cluster.close();
    }
  },
};

function disturbances(cluster: TestCluster, since: number): readonly string[] {
  return hosts.flatMap((host) => scriptsRunIn(cluster.log(), host, since));
}

// Measures a restart in place (F1): from the kill of a program under the agent `command` to its next first line.
import type { Duration } from '@koi/lib/base/time';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { addApplication, crash, untilSteady } from '../databases/takeovers/site/application.ts';
import { type Figure, median, worst } from './figure.ts';

export const crashedProgramFigure: Figure = {
  name: 'crashed-program',
  async measure(rounds, note) {
    const delays: Duration[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const delay = await crashOnce();
      delays.push(delay);
      note(`${delay} ms`);
    }
    const remark = `of ${rounds}, median ${median(delays)} ms`;
    return [
      { what: 'a crashed program runs again, worst', value: worst(delays), bound: 1_500, remark },
    ];
  },
};

/** Each round has a new cluster, since koi pauses between the restarts of a program that keeps crashing. */
async function crashOnce(): Promise<Duration> {
  const cluster = await TestCluster.start({ web: false, addServices: addApplication });
  try {
    const { master, epoch } = await cluster.untilSettled();
    await untilSteady(cluster, master);
    const delay = await crash(cluster, master);
    if ((await cluster.untilSettled()).epoch !== epoch)
      throw new Error(`the crash has caused an election\n${cluster.tell()}`);
    return delay;
  } finally {
    await cluster.close();
  }
}

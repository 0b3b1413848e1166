// Measures how long `koi-admin get-cluster` takes on a host of the cluster, compared with an empty Node program. It
// runs the bundle, which asks the elector's socket. The two programs run alternately, so that other load on the
// machine affects both.
import { spawnSync } from 'node:child_process';
import type { Duration } from '@koi/lib/base/time';
import { builtPrograms } from '../daemons/cluster/built-programs.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { type Figure, median } from './figure.ts';

/** The first runs are not counted, since they read the programs from disk. */
const WARM_UP = 3;

/** As a multiple of an empty Node program. Loading the gRPC libraries takes about as long as Node's own start. */
const TIME_MAX = 3.7;

/** The longest time for one run. */
const RUN_MAX: Duration = 20_000;

export const getClusterFigure: Figure = {
  name: 'get-cluster',
  async measure(rounds, note) {
    const cluster = await TestCluster.start({ times: { preset: 'default' } });
    try {
      const { leader } = await cluster.untilSettled();
      const socket = `unix:${cluster.socket(leader, 'elector')}`;
      const args = [builtPrograms.admin, '--elector', socket, 'get-cluster'];
      for (let round = 0; round < WARM_UP; round += 1) time(args);
      const bare: Duration[] = [];
      const whole: Duration[] = [];
      for (let round = 0; round < rounds; round += 1) {
        bare.push(time(['-e', '0']));
        whole.push(time(args));
        note(`${whole.at(-1)?.toFixed(1)} ms, bare ${bare.at(-1)?.toFixed(1)} ms`);
      }
      const [long, short] = [median(whole), median(bare)];
      const value = long / short;
      const remark = `${long.toFixed(1)} ms, bare ${short.toFixed(1)} ms, medians of ${rounds}`;
      return [{ what: 'get-cluster, of a bare Node', value, unit: '×', bound: TIME_MAX, remark }];
    } finally {
      await cluster.close();
    }
  },
};

function time(args: readonly string[]): Duration {
  const before = performance.now();
  const { status, stderr } = spawnSync(process.execPath, args, { timeout: RUN_MAX });
  if (status !== 0) throw new Error(`it ended with ${status}: ${stderr}`);
  return performance.now() - before;
}

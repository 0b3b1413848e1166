// Measures how long a cluster has no leader after the leading elector has died, as reported by the remaining electors
// to their watchers. It also checks, by the scripts that ran, that the master was not disturbed.
import type { Duration, Instant } from '@koi/lib/base/time';
import { overlapsIn, scriptsRunIn } from '../daemons/cluster/overlap.ts';
import type { AdminClient } from '../daemons/cluster/test-admin.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { type Figure, worst } from './figure.ts';

/** If there is no leader after this time, there never will be one. */
const LEADER_MAX: Duration = 10_000;

/** Kills the leader with SIGKILL while another host is master. */
export const leaderKilledFigure: Figure = {
  name: 'leader-killed',
  async measure(rounds, note) {
    const cluster = await TestCluster.start({ times: { preset: 'default', status: 1_000 } });
    try {
      const delays: Duration[] = [];
      const scripts: string[] = [];
      for (let round = 0; round < rounds; round += 1) {
        const { delay, run } = await killLeader(cluster);
        delays.push(delay);
        scripts.push(...run);
        note(`${delay.toFixed(0)} ms`);
      }
      const remark = `worst of ${rounds}`;
      return [
        { what: 'leader killed, until another leads', value: worst(delays), bound: 1_000, remark },
        {
          what: 'overlap, leader killed',
          value: worst(overlapsIn(cluster.log()).map(({ lasts }) => lasts)),
          bound: 0,
          remark: `${rounds} rounds`,
        },
        {
          what: 'leader killed, run on the master beside status',
          value: scripts.length,
          unit: 'scripts',
          bound: 0,
          remark: scripts.join(', '),
        },
      ];
    } finally {
      await cluster.close();
    }
  },
};

async function killLeader(
  cluster: TestCluster,
): Promise<{ delay: Duration; run: readonly string[] }> {
  const { leader } = await cluster.untilSettled();
  const [master = ''] = cluster.others(leader);
  await cluster.admin.of(leader).promoteRunner({ runner: master });
  const { term } = await cluster.untilSettled(master);
  const stop = new AbortController();
  const signal = AbortSignal.any([stop.signal, AbortSignal.timeout(LEADER_MAX)]);
  const successions = cluster
    .others(leader)
    .map((elector) => succession(cluster.admin.of(elector), term, signal));
  const killedAt = cluster.host(leader).signal('elector', 'SIGKILL');
  const ledAt = await Promise.any(successions);
  stop.abort();
  cluster.host(leader).start();
  await cluster.untilSettled(master);
  return { delay: ledAt - killedAt, run: scriptsRunIn(cluster.log(), master, killedAt) };
}

/** The moment at which an elector reports a leader with a higher term. */
async function succession(admin: AdminClient, term: bigint, signal: AbortSignal): Promise<Instant> {
  for await (const { cluster } of admin.watchCluster({}, { signal })) {
    if (cluster !== undefined && cluster.leader !== '' && cluster.term > term) return Date.now();
  }
  throw new Error('the elector ended the watch');
}

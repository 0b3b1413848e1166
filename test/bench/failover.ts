// Measures how long the cluster has no master after the master's host or only its koi-runner has died: from the kill
// to the first line of the next host's promote script, by the same clock.

import type { Duration, Instant } from '@koi/lib/base/time';
import { failover, PRESETS } from '@koi/lib/config/timing-rules';
import { handoversIn, overlapsIn } from '../daemons/cluster/overlap.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import type { TestHost } from '../daemons/cluster/test-host.ts';
import { type Figure, worst } from './figure.ts';

/** What happens to the master. In the last two cases its services continue. */
export type MasterFault = 'host-killed' | 'runner-killed' | 'runner-stopped';

interface FailoverCase {
  readonly preset: 'default' | 'fast';
  readonly fault: MasterFault;
  /** Whether the elector on the master's host is the leader. */
  readonly leads: boolean;
  readonly bound: Duration;
}

const faults: Readonly<Record<MasterFault, string>> = {
  'host-killed': "master's host killed",
  'runner-killed': "master's runner killed",
  'runner-stopped': "master's runner stopped",
};

/** Measures failovers. The lost host or runner returns before the next round. */
export function failoverFigure({ preset, fault, leads, bound }: FailoverCase): Figure {
  const what = `${faults[fault]}, its elector ${leads ? 'led' : 'did not lead'}, ${preset} times`;
  const kind = fault === 'host-killed' ? 'failover' : fault;
  return {
    name: `${kind}-${preset}-${leads ? 'leader' : 'follower'}`,
    async measure(rounds, note) {
      const cluster = await TestCluster.start({ times: { preset, status: 1_000 } });
      try {
        const times: Duration[] = [];
        for (let round = 0; round < rounds; round += 1) {
          times.push(await failoverOnce(cluster, fault, leads));
          note(`${times.at(-1)?.toFixed(0)} ms`);
        }
        const bounds = failover(PRESETS[preset], 3);
        const dead = leads && fault === 'host-killed';
        const arithmetic = dead ? bounds.leaderDiesToo : bounds.masterDies;
        const remark = `worst of ${rounds}; by arithmetic ${arithmetic?.toFixed(0)} ms and the processes' start`;
        return [
          { what, value: worst(times), bound, remark },
          {
            what: `overlap, ${what}`,
            value: worst(overlapsIn(cluster.log()).map(({ lasts }) => lasts)),
            bound: 0,
            remark: `${rounds} rounds`,
          },
        ];
      } finally {
        await cluster.close();
      }
    },
  };
}

async function failoverOnce(
  cluster: TestCluster,
  fault: MasterFault,
  leads: boolean,
): Promise<Duration> {
  const { leader } = await cluster.untilSettled();
  const master = leads ? leader : (cluster.others(leader)[0] ?? '');
  await cluster.admin.of(leader).promoteRunner({ runner: master });
  await cluster.untilSettled(master);
  const before = handoversIn(cluster.log()).length;
  const host = cluster.host(master);
  const lostAt = lose(host, fault);
  await cluster.untilLog('another host is promoted', (lines) => handoversIn(lines).length > before);
  const promotedAt = handoversIn(cluster.log())[before]?.at ?? Number.NaN;
  // A stopped runner never settles. For a killed one, the cluster settles without it.
  if (fault !== 'runner-stopped') await cluster.untilSettled();
  if (fault === 'host-killed') host.start();
  else if (fault === 'runner-killed') host.startDaemon('runner');
  else host.signal('runner', 'SIGCONT');
  await cluster.untilSettled();
  return promotedAt - lostAt;
}

function lose(host: TestHost, fault: MasterFault): Instant {
  if (fault === 'host-killed') return host.kill();
  return host.signal('runner', fault === 'runner-killed' ? 'SIGKILL' : 'SIGSTOP');
}

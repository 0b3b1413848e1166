// Runs one round of a host fault: it prepares the cluster, causes the fault, ends it, and waits until the
// cluster is settled again. The result comes only from the script log.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { handoversIn, scriptsRunIn } from '../cluster/overlap.ts';
import type { TestCluster } from '../cluster/test-cluster.ts';
import type { HostFault, Outcome, Victim } from './host-fault.ts';
import type { HostStage } from './host-stage.ts';

/** A lease that nobody renews ends within this time, also the longer one of the tests. */
const HOLD_FOR: Duration = 4_000;

/** The result of a round. */
export interface RoundOutcome {
  /**
   * From the start of the fault to the first line of another host's promote script. Undefined if no other host
   * was promoted.
   */
  readonly failover: Duration | undefined;
  /** The longest time without a master. */
  readonly gap: Duration;
  /** How often the master changed until the end of the round. */
  readonly handovers: number;
  /** The scripts on the master's host before the end of the fault, except status. */
  readonly scripts: readonly string[];
}

/** The time between two checks of the roles. */
const ARRANGE_EVERY: Duration = 500;

/**
 * Moves the leader and the master to one host, or to different ones. On a busy machine either may change
 * meanwhile.
 */
async function arrange(
  cluster: TestCluster,
  victim: Victim,
): Promise<{ readonly leader: string; readonly master: string }> {
  const look = async () => {
    const { leader, master } = await cluster.untilSettled();
    if ((leader === master) === (victim === 'both')) return { leader, master };
    const wanted = victim === 'both' ? leader : (cluster.others(leader)[0] ?? '');
    // Fails if this elector no longer leads; the next check shows that.
    await cluster.admin
      .of(leader)
      .promoteRunner({ runner: wanted })
      .catch(() => {});
    return undefined;
  };
  return await until(look, {
    what: 'leader and master are on the wanted hosts',
    every: ARRANGE_EVERY,
    explain: () => cluster.tell(),
  });
}

/** Runs a round with a fault. */
export async function playFault(
  { cluster, network }: HostStage,
  fault: HostFault,
  victim: Victim,
): Promise<RoundOutcome> {
  const { leader, master } = await arrange(cluster, victim);
  const [third = ''] = cluster.others(leader, master);
  const before = handoversIn(cluster.log()).length;
  const host = victim === 'leader' ? leader : master;
  const partner = victim === 'master' ? leader : third;
  const since: Instant = Date.now();
  const end = fault.begin({ cluster, network, host, partner });
  try {
    if (fault.outcome[victim] === 'failover') {
      await cluster.untilLog('another host is promoted', (lines) => {
        return handoversIn(lines).length > before;
      });
    } else {
      await sleep(HOLD_FOR);
    }
  } finally {
    end();
  }
  const scripts = scriptsRunIn(cluster.log(), master, since);
  await cluster.untilSettled();
  const handovers = handoversIn(cluster.log()).slice(before);
  const [first] = handovers;
  return {
    failover: first === undefined ? undefined : first.at - since,
    gap: Math.max(0, ...handovers.map(({ gap }) => gap)),
    handovers: handovers.length,
    scripts,
  };
}

/** Finds the faults of koi in a round, as sentences. `max`: the longest permitted time without a master. */
export function objectionsTo(
  { failover = 0, gap, handovers, scripts }: RoundOutcome,
  outcome: Outcome,
  max: Duration,
): readonly string[] {
  const late = [
    ...(gap > max ? [`nobody was master for ${gap.toFixed(0)} ms`] : []),
    ...(outcome === 'failover' && failover > max ? [`${failover.toFixed(0)} ms to a master`] : []),
  ];
  if (outcome === 'bounded') return late;
  const wanted = outcome === 'failover' ? 1 : 0;
  return [
    ...late,
    ...(handovers === wanted ? [] : [`${handovers} failovers instead of ${wanted}`]),
    ...(outcome === 'failover' ? [] : scripts.map((script) => `the master ran "${script}"`)),
  ];
}

/** Describes a round in one line. */
export function describeRound({ failover, gap, handovers }: RoundOutcome): string {
  if (failover === undefined) return 'no failover';
  const more = handovers > 1 ? `, ${handovers} failovers` : '';
  return `promoted after ${failover.toFixed(0)} ms, nobody was master for ${gap.toFixed(0)} ms${more}`;
}

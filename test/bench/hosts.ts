// Measures how several hosts on a network of their own react to faults. It repeats the rounds that
// faults.test.ts runs once, often enough to find a worst case, and compares that with what koi promises.
import type { Duration } from '@koi/lib/base/time';
import { overlapsIn } from '../daemons/cluster/overlap.ts';
import { describeRound, playFault, type RoundOutcome } from '../daemons/hosts/fault-round.ts';
import { type HostFault, hostFaults, type Outcome, victims } from '../daemons/hosts/host-fault.ts';
import { openHostStage } from '../daemons/hosts/host-stage.ts';
import { type Figure, median, type Result, worst } from './figure.ts';

/** The longest time without a master, at default times. */
const WITHOUT_MASTER_MAX: Duration = 3_000;

export const hostFigures: readonly Figure[] = hostFaults.map((fault) => ({
  name: `hosts-${fault.name}`,
  rounds: 10,
  places: victims.length,
  measure: (rounds, note) => measureFault(fault, rounds, note),
}));

async function measureFault(
  fault: HostFault,
  rounds: number,
  note: (round: string) => void,
): Promise<readonly Result[]> {
  const stage = await openHostStage();
  try {
    const results: Result[] = [];
    for (const victim of victims) {
      const outcomes: RoundOutcome[] = [];
      const where = victim === 'both' ? 'leader and master on one host' : `${victim}'s host`;
      for (let round = 0; round < rounds; round += 1) {
        const outcome = await playFault(stage, fault, victim);
        outcomes.push(outcome);
        note(`${where}: ${describeRound(outcome)}`);
      }
      results.push(...resultsOf(`${fault.name}, ${where}`, fault.outcome[victim], outcomes));
    }
    const overlap = worst(overlapsIn(stage.cluster.log()).map(({ lasts }) => lasts));
    const remark = `${rounds * victims.length} rounds`;
    return [...results, { what: `${fault.name}, overlap`, value: overlap, bound: 0, remark }];
  } finally {
    await stage.close();
  }
}

function resultsOf(
  what: string,
  outcome: Outcome,
  rounds: readonly RoundOutcome[],
): readonly Result[] {
  const failovers = rounds.flatMap(({ failover }) => (failover === undefined ? [] : [failover]));
  const gaps = rounds.map(({ gap }) => gap);
  const rate = `${failovers.length} of ${rounds.length} rounds had a failover`;
  const gap: Result = {
    what: `${what}, nobody is master`,
    value: worst(gaps),
    bound: WITHOUT_MASTER_MAX,
    remark: `worst of ${rounds.length}, median ${median(gaps).toFixed(0)} ms; ${rate}`,
  };
  if (outcome === 'bounded') return [gap];
  const wanted = outcome === 'failover' ? 1 : 0;
  const needless: Result = {
    what: `${what}, needless failovers`,
    value: rounds.filter(({ handovers, scripts }) => {
      return handovers > wanted || (wanted === 0 && scripts.length > 0);
    }).length,
    unit: '',
    bound: 0,
    remark: `${rounds.length} rounds`,
  };
  if (outcome === 'nothing') return [needless];
  const remark = `worst of ${rounds.length}, median ${median(failovers).toFixed(0)} ms`;
  const time = { what: `${what}, until another is promoted`, value: worst(failovers), remark };
  return [{ ...time, bound: WITHOUT_MASTER_MAX }, gap, needless];
}

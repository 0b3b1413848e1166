// Measures the load of twenty runners on five electors, and whether a failover takes longer than with three hosts.
// The electors are real daemons with certificates, and the runners are all in this process (`runner-fleet.ts`).
import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { LocalService } from '@koi/gen/koi/local/v1/local_service_pb';
import type { Duration } from '@koi/lib/base/time';
import { PRESETS } from '@koi/lib/config/timing-rules';
import { openChannel, openClient } from '@koi/lib/rpc/channel.fixture';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { type Figure, median, type Result, worst } from './figure.ts';
import { RunnerFleet } from './runner-fleet.ts';

/** Long enough for a daemon to compile its code and write its first events. */
const WARM_UP: Duration = 30_000;

/** The period over which CPU time is counted. */
const SPAN: Duration = 60_000;

/** CPU time of the leader, in percent of one core. */
const LEADER_MAX = 20;

/**
 * Missing reports, in percent: if the runners' process is too slow to send them, the electors' load looks too small.
 */
const UNSENT_MAX = 5;

/** Length of a failover, in percent of one with three hosts. */
const FAILOVER_MAX = 120;

/** Linux reports CPU time in hundredths of a second on every machine. */
const TICKS_PER_SECOND = 100;

interface Size {
  readonly electors: readonly string[];
  readonly runners: number;
}

const SMALL: Size = { electors: ['a', 'b', 'c'], runners: 3 };
const LARGE: Size = { electors: ['a', 'b', 'c', 'd', 'e'], runners: 20 };

/** The results for one cluster size. */
interface Trial {
  /** CPU time in percent of one core: of the leader, and of the follower that took most. */
  readonly leader: number;
  readonly follower: number;
  /** Share of due reports that were not sent, in percent. */
  readonly unsent: number;
  /** The longest delay of a timer in the leader's event loop, in the same period. */
  readonly lag: Duration;
  readonly load: string;
  readonly failovers: readonly Duration[];
}

export const scaleFigure: Figure = {
  name: 'scale',
  rounds: 12,
  async measure(rounds, note) {
    const small = await tryOut(SMALL, rounds, () => {});
    const large = await tryOut(LARGE, rounds, (took, round) => {
      note(`${took.toFixed(0)} ms, of 3 hosts ${small.failovers[round]?.toFixed(0)} ms`);
    });
    return [leaderResult(large, small), unsentResult(large), ...failoverResults(large, small)];
  },
};

async function tryOut(
  { electors, runners }: Size,
  rounds: number,
  onFailover: (took: Duration, round: number) => void,
): Promise<Trial> {
  const cluster = await TestCluster.start({
    hosts: electors,
    runners: false,
    times: { preset: 'default' },
  });
  try {
    const fleet = await RunnerFleet.start(cluster, electors, runners);
    try {
      await fleet.untilSettled();
      const costs = await measureCosts(cluster, electors, fleet, runners);
      const failovers: Duration[] = [];
      for (let round = 0; round < rounds; round += 1) {
        const took = await fleet.failover();
        failovers.push(took);
        onFailover(took, round);
      }
      return { ...costs, failovers };
    } finally {
      await fleet.close();
    }
  } finally {
    await cluster.close();
  }
}

async function measureCosts(
  cluster: TestCluster,
  electors: readonly string[],
  fleet: RunnerFleet,
  runners: number,
): Promise<Omit<Trial, 'failovers'>> {
  await sleep(WARM_UP);
  const { leader } = await cluster.until('somebody leads', (view) => view.leader !== '');
  const ids = new Map<string, number>();
  for (const name of electors) ids.set(name, (await askLocally(cluster, name)).processId);
  const timesNow = () => new Map([...ids].map(([name, id]) => [name, processorTime(id)]));
  const sentBefore = fleet.reports;
  const begun = performance.now();
  const before = timesNow();
  await sleep(SPAN);
  const after = timesNow();
  const span = performance.now() - begun;
  const load = loadavg()[0]?.toFixed(1) ?? '';
  const share = (name: string) =>
    (100 * ((after.get(name) ?? Number.NaN) - (before.get(name) ?? 0))) / span;
  const due = (runners * span) / PRESETS.default.heartbeat;
  const { loopLag } = await askLocally(cluster, leader);
  return {
    leader: share(leader),
    follower: Math.max(...electors.filter((name) => name !== leader).map(share)),
    unsent: Math.max(0, 100 - (100 * (fleet.reports - sentBefore)) / due),
    lag: Number(loopLag?.seconds ?? 0n) * 1_000 + (loopLag?.nanos ?? 0) / 1_000_000,
    load,
  };
}

/** Asks an elector for its own status on its local socket. */
async function askLocally(cluster: TestCluster, elector: string) {
  const channel = openChannel(`unix:${cluster.socket(elector, 'elector')}`);
  try {
    return await openClient(grpcDefinition(LocalService), channel).getLocal({});
  } finally {
    channel.close();
  }
}

/** CPU time that a process has used so far, in all of its threads. */
function processorTime(id: number): Duration {
  const stat = readFileSync(`/proc/${id}/stat`, 'latin1');
  // The process name in brackets may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return ((Number(fields[11]) + Number(fields[12])) * 1_000) / TICKS_PER_SECOND;
}

function leaderResult(large: Trial, small: Trial): Result {
  const percent = (value: number) => `${value.toFixed(1)} %`;
  return {
    what: 'processor time of the leader of 5 electors and 20 runners, of one core',
    value: large.leader,
    unit: '%',
    bound: LEADER_MAX,
    remark:
      `a follower ${percent(large.follower)}; of 3 and 3: ${percent(small.leader)}; its loop was late by ` +
      `${large.lag.toFixed(0)} ms at most; load ${large.load}`,
  };
}

function unsentResult({ unsent }: Trial): Result {
  return {
    what: 'reports of the 20 runners that were due meanwhile and not sent',
    value: unsent,
    unit: '%',
    bound: UNSENT_MAX,
    remark: 'they share one process: with more the other figures say nothing',
  };
}

function failoverResults(large: Trial, small: Trial): readonly Result[] {
  const result = (name: string, of: (values: readonly Duration[]) => Duration): Result => {
    const [long, short] = [of(large.failovers), of(small.failovers)];
    return {
      what: `${name} failover of 5 electors and 20 runners, of that of 3 and 3`,
      value: (100 * long) / short,
      unit: '%',
      bound: FAILOVER_MAX,
      remark: `${long.toFixed(0)} ms and ${short.toFixed(0)} ms, ${large.failovers.length} rounds each`,
    };
  };
  return [result('median', median), result('worst', worst)];
}

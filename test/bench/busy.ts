// Measures how fast a busy host demotes after its lease has ended. 32 loops compete for the CPUs, and in turn the
// master is cut off, its koi-runner is killed, or it is stopped. No other host may be promoted before everything is
// down, by the scripts' own log.
import type { Duration } from '@koi/lib/base/time';
import { PRESETS } from '@koi/lib/config/timing-rules';
import { startBusyLoops } from '../daemons/cluster/busy-loops.ts';
import { readKeptLease } from '../daemons/cluster/kept-lease.ts';
import { handoversIn, overlapsIn, promotionsIn } from '../daemons/cluster/overlap.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { type Figure, median, type Result, worst } from './figure.ts';
import { inMemory } from './in-memory.ts';

export const busyLoops = 32;

type Preset = 'default' | 'fast';

/**
 * Number of small clusters that lose leases at the same time, since most of a round is waiting. They disturb each
 * other: a koi-runner that starts in one cluster takes CPU time from a demotion in another, which could not happen on
 * separate hosts.
 */
const clusters: Readonly<Record<Preset, number>> = { default: 2, fast: 1 };

const faults = ['cut off', 'koi-runner killed', 'koi-runner stopped'] as const;
type Fault = (typeof faults)[number];

/** What happened after one lost lease. */
interface Handed {
  readonly fault: Fault;
  /** How long nothing was promoted. */
  readonly gap: Duration;
  /** The time from the end of the lease until everything was down. */
  readonly down: Duration;
}

/** Measures lost leases with one of the two presets. */
export function busyFigure(preset: Preset): Figure {
  return {
    name: `busy-${preset}`,
    rounds: 200,
    measure: (rounds, note) => measure(preset, rounds, note),
  };
}

async function measure(
  preset: Preset,
  rounds: number,
  note: (round: string) => void,
): Promise<readonly Result[]> {
  const running: TestCluster[] = [];
  let endLoops = () => {};
  let restarting: NodeJS.Timeout | undefined;
  try {
    for (let count = 0; count < Math.min(clusters[preset], rounds); count += 1) {
      running.push(await startSmallCluster(preset));
    }
    for (const cluster of running) await cluster.untilSettled();
    endLoops = startBusyLoops(busyLoops);
    restarting = setInterval(() => running.forEach(restartRunners), 500);
    let begun = 0;
    const all: Handed[] = [];
    const play = async (cluster: TestCluster): Promise<void> => {
      while (begun < rounds) {
        const fault = faults[begun % faults.length] ?? 'cut off';
        begun += 1;
        const handed = await loseLease(cluster, fault);
        all.push(handed);
        const [down, gap] = [handed.down.toFixed(0), handed.gap.toFixed(0)];
        note(`${fault}: down ${down} ms after the lease, ${gap} ms before the next promote`);
      }
    };
    // If one round fails, the results of the others still count.
    const played = await Promise.allSettled(running.map(play));
    for (const one of played) if (one.status === 'rejected') note(String(one.reason));
    const overlaps = running.flatMap((cluster) => overlapsIn(cluster.log()));
    const downs = all.map(({ down }) => down);
    return [
      {
        what: `lost leases without a successor beside ${busyLoops} busy loops, ${preset} times`,
        value: rounds - all.length,
        unit: '',
        bound: 0,
        remark: '',
      },
      {
        what: `overlap beside ${busyLoops} busy loops, ${preset} times`,
        value: worst(overlaps.map(({ lasts }) => lasts)),
        bound: 0,
        remark: `${all.length} lease ends: ${tally(all)}`,
      },
      {
        what: `lease end until all is down beside ${busyLoops} busy loops, ${preset} times`,
        value: worst(downs),
        bound: PRESETS[preset].demoteGrace,
        remark: `worst of ${all.length}, median ${median(downs).toFixed(0)} ms`,
      },
    ];
  } finally {
    clearInterval(restarting);
    endLoops();
    for (const cluster of running) await cluster.close();
  }
}

function startSmallCluster(preset: Preset): Promise<TestCluster> {
  return inMemory(() =>
    TestCluster.start({
      hosts: ['a', 'b'],
      wires: true,
      web: false,
      patience: 60_000,
      times: { preset, status: 10_000 },
    }),
  );
}

async function loseLease(cluster: TestCluster, fault: Fault): Promise<Handed> {
  const { master } = await cluster.untilSettled();
  const host = cluster.host(master);
  const before = handoversIn(cluster.log()).length;
  if (fault === 'cut off') cluster.cut(master);
  else host.signal('runner', fault === 'koi-runner killed' ? 'SIGKILL' : 'SIGSTOP');
  await cluster.untilLog('another host is promoted', (lines) => handoversIn(lines).length > before);
  const { at = Number.NaN, gap = Number.NaN } = handoversIn(cluster.log())[before] ?? {};
  const down = at - gap - readKeptLease(host.stateDirectory).end;
  if (fault === 'cut off') cluster.mend(master);
  else if (host.runs('runner')) host.signal('runner', 'SIGCONT');
  return { fault, gap, down };
}

/** Restarts dead runners, as systemd does. A runner that no longer answers is killed by its koi-deadman. */
function restartRunners(cluster: TestCluster): void {
  const promoted = promotionsIn(cluster.log()).at(-1)?.host;
  for (const name of cluster.others()) {
    const host = cluster.host(name);
    if (!host.runs('runner') && promoted !== name) host.startDaemon('runner');
  }
}

function tally(all: readonly Handed[]): string {
  return faults
    .map((fault) => `${all.filter((one) => one.fault === fault).length} ${fault}`)
    .join(', ');
}

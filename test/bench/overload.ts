// Checks that `timing: patient` holds on overloaded hosts that pause: PostgreSQL on three hosts and a writing client
// share a small CPU quota with busy loops, and one whole host after another stands still for up to 5 s. The default
// times get the same treatment for a short while, which shows that it is hard enough to cause failovers.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { durationMs } from '@bufbuild/protobuf/wkt';
import type { Duration } from '@koi/lib/base/time';
import { PRESETS, type PresetName, pauseHeld } from '@koi/lib/config/timing-rules';
import { startBusyLoops } from '../cluster/busy-loops.ts';
import { signalProcess } from '../cluster/host-processes.ts';
import { TestNetwork } from '../cluster/test-network.ts';
import { Random } from '../sim/simulation/random.ts';
import { CpuQuota } from './cpu-quota.ts';
import { type Figure, type Result, worst } from './figure.ts';
import { Application, longestPause } from './postgresql/application.ts';
import { type KoiPostgres, openKoi } from './postgresql/koi-postgres.ts';
import { SERVER_HOSTS } from './postgresql/managed-postgres.ts';

/** The share of one processor for everything together, and the loops that compete for it. */
const QUOTA = 0.4;
const LOOPS = 8;

const SEED = 1;
const PAUSE_MIN: Duration = 500;
const PAUSE_MAX = pauseHeld(PRESETS.patient);

/** From the end of one pause to the next. The manual promises the shorter time. */
const GAP_MIN: Duration = 3_000;
const GAP_MAX: Duration = 20_000;

const MINUTES_WITH_DEFAULT = 2;

/** What happened in one minute. */
interface Minute {
  readonly pauses: readonly Duration[];
  readonly failovers: number;
  readonly terms: number;
  readonly rows: number;
  readonly withoutRow: Duration;
}

interface Outcome {
  readonly minutes: readonly Minute[];
  /** The least that was left of a master's lease. */
  readonly leaseLeft: Duration;
}

interface Stage {
  readonly quota: CpuQuota;
  readonly network: TestNetwork;
  readonly servers: KoiPostgres;
  readonly random: Random;
}

export const overloadFigure: Figure = {
  name: 'overload',
  rounds: 60,
  minutes: true,
  async measure(minutes, note) {
    const quota = new CpuQuota(QUOTA);
    try {
      const short = Math.min(minutes, MINUTES_WITH_DEFAULT);
      const usual = await withCluster(quota, 'default', (stage) =>
        endure(stage, short, (minute) => console.log(`  default times: ${describe(minute)}`)),
      );
      const patient = await withCluster(quota, 'patient', (stage) =>
        endureBothWays(stage, minutes, note),
      );
      return [...resultsOf('default', usual), ...resultsOf('patient', patient)];
    } finally {
      await quota.close();
    }
  },
};

async function withCluster(
  quota: CpuQuota,
  preset: PresetName,
  play: (stage: Stage) => Promise<readonly Minute[]>,
): Promise<Outcome> {
  quota.enter('observed');
  const network = await TestNetwork.open([...SERVER_HOSTS, 'client']);
  let servers: KoiPostgres | undefined;
  try {
    servers = await openKoi(network, {
      times: { preset },
      programs: { launcher: launcherWithoutPriorities() },
      // Scripts get koi's own time limits, instead of the short ones of tests.
      unknownKeys: ['services', 'recovery'],
      // The quota keeps this cluster from disturbing others.
      beside: true,
    });
    servers.sql(
      await servers.untilReady(),
      'create table row (text text); grant all on row to app',
    );
    const minutes = await play({ quota, network, servers, random: new Random(SEED, 'pauses') });
    const { leader } = await servers.cluster.until('somebody leads', () => true);
    const { leaseReserve } = await servers.cluster.admin.of(leader).explain({});
    if (leaseReserve?.left === undefined) throw new Error('no runner has had a lease');
    return { minutes, leaseLeft: durationMs(leaseReserve.left) };
  } finally {
    try {
      await servers?.close();
    } finally {
      network.close();
    }
  }
}

/** A quota does not limit real-time processes, while a hypervisor throttles them like all others. */
function launcherWithoutPriorities(): string {
  const launcher = readFileSync(new URL('../../packaging/koi-daemon', import.meta.url), 'utf8');
  return launcher.replaceAll(/'koi-\w+' => \d/g, '');
}

/** The leader's host is master for half of the time, and another one for the rest. Ends at the first failover. */
async function endureBothWays(
  stage: Stage,
  minutes: number,
  note: (text: string) => void,
): Promise<readonly Minute[]> {
  const { servers } = stage;
  const all: Minute[] = [];
  for (const [isTogether, length] of [
    [true, Math.ceil(minutes / 2)],
    [false, Math.floor(minutes / 2)],
  ] as const) {
    if (length === 0 || all.some(({ failovers }) => failovers > 0)) break;
    const { leader, master } = await servers.cluster.until('somebody leads', () => true);
    const wanted = SERVER_HOSTS.find((host) => (host === leader) === isTogether) ?? master;
    await servers.untilReady();
    if (wanted !== master) await servers.switchOver(master, wanted);
    await servers.cluster.until(`${wanted} is master`, (cluster) => cluster.master === wanted);
    const tell = (minute: Minute): 'stop' | undefined => {
      note(`leader ${leader}, master ${wanted}: ${describe(minute)}`);
      if (minute.failovers === 0) return undefined;
      console.error(servers.cluster.tell());
      return 'stop';
    };
    all.push(...(await endure(stage, length, tell)));
  }
  return all;
}

/** Applies the load and the pauses. `tell` gets each minute, and may end the trial. */
async function endure(
  stage: Stage,
  minutes: number,
  tell: (minute: Minute) => unknown,
): Promise<readonly Minute[]> {
  const { quota, network, servers } = stage;
  const look = () => servers.cluster.until('somebody leads', () => true);
  const primary = await servers.untilReady();
  let before = await look();
  quota.enter('observed');
  const application = new Application(network, primary, `e${before.epoch}`);
  const endLoops = startBusyLoops(LOOPS);
  quota.enter('observer');
  const start = performance.now();
  let lastRowAt = start;
  const all: Minute[] = [];
  try {
    for (let number = 1; number <= minutes; number += 1) {
      const pauses: Duration[] = [];
      while (performance.now() < start + number * 60_000)
        pauses.push(await pauseOne(stage, before));
      const after = await look();
      const rows = application.confirmed.splice(0);
      const minute = {
        pauses,
        failovers: Number(after.epoch - before.epoch),
        terms: Number(after.term - before.term),
        rows: rows.length,
        withoutRow: Math.max(
          longestPause(rows, lastRowAt),
          performance.now() - (rows.at(-1)?.at ?? lastRowAt),
        ),
      };
      all.push(minute);
      if (tell(minute) === 'stop') break;
      before = after;
      lastRowAt = rows.at(-1)?.at ?? lastRowAt;
    }
    return all;
  } finally {
    endLoops();
    application.end();
  }
}

/** Pauses a host, most often one with a role, and waits for the gap after it. Returns how long the pause took. */
async function pauseOne(
  { network, random }: Stage,
  { leader, master }: { readonly leader: string; readonly master: string },
): Promise<Duration> {
  const host = random.oneOf(leader, master || leader, ...SERVER_HOSTS);
  const length = random.chance(0.5) ? PAUSE_MAX : random.between(PAUSE_MIN, PAUSE_MAX);
  const gap = random.chance(0.3) ? GAP_MIN : random.between(GAP_MIN, GAP_MAX);
  const signalAll = (signal: NodeJS.Signals) => {
    for (const id of network.processesOf(host)) signalProcess(id, signal);
  };
  const start = performance.now();
  // The host's kernel would still answer.
  network.unplug(host);
  signalAll('SIGSTOP');
  await sleep(start + length - performance.now());
  network.plug(host);
  signalAll('SIGCONT');
  const took = performance.now() - start;
  await sleep(gap);
  return took;
}

function describe({ pauses, failovers, terms, rows, withoutRow }: Minute): string {
  return [
    `${pauses.length} pauses of up to ${worst(pauses).toFixed(0)} ms`,
    `${failovers} failovers`,
    `${terms} new terms`,
    `${rows} rows`,
    `none for ${withoutRow.toFixed(0)} ms`,
  ].join(', ');
}

function resultsOf(preset: PresetName, { minutes, leaseLeft }: Outcome): readonly Result[] {
  const sum = (count: (minute: Minute) => number) =>
    minutes.reduce((total, minute) => total + count(minute), 0);
  const pauses = minutes.flatMap((minute) => minute.pauses);
  const result = (what: string, value: number, more: Partial<Result> = {}): Result => ({
    what: `overload with ${preset} times, ${what}`,
    value,
    bound: Number.POSITIVE_INFINITY,
    remark: '',
    ...more,
  });
  const failovers = sum((minute) => minute.failovers);
  const terms = sum((minute) => minute.terms);
  const idle = minutes.filter(({ rows }) => rows === 0).length;
  const strict = preset === 'patient' ? { bound: 0 } : {};
  return [
    result('failovers', failovers, {
      unit: '',
      remark: `${minutes.length} minutes, ${pauses.length} pauses of up to ${worst(pauses).toFixed(0)} ms`,
      ...strict,
    }),
    result('new terms', terms, { unit: '' }),
    result('least lease left', leaseLeft),
    result('longest time without a row', worst(minutes.map(({ withoutRow }) => withoutRow)), {
      remark: `${sum(({ rows }) => rows)} rows`,
    }),
    result('minutes without a row', idle, { unit: '', ...strict }),
  ];
}

// Checks that the long leases hold on overloaded hosts that pause: PostgreSQL on three hosts and a writing client
// share a small CPU quota with busy loops, and one whole host after another stands still for up to 5 s. The default
// times get the same treatment for a short while, which shows that it is hard enough to cause failovers.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { durationMs } from '@bufbuild/protobuf/wkt';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { longestToleratedPause, PRESETS, type PresetName } from '@koi/lib/config/timing-rules';
import { readText } from '../../services/runner/src/io/process/text-file.ts';
import { startBusyLoops } from '../daemons/cluster/busy-loops.ts';
import { signalProcess } from '../daemons/cluster/host-processes.ts';
import { TestNetwork } from '../daemons/cluster/test-network.ts';
import { longestPause } from '../databases/common/confirmations.ts';
import { Random } from '../sim/simulation/random.ts';
import { CpuQuota } from './cpu-quota.ts';
import { type Figure, type Result, worst } from './figure.ts';
import { startApplication } from './postgresql/application.ts';
import { type KoiPostgres, openKoi } from './postgresql/koi-postgres.ts';
import { SERVER_HOSTS } from './postgresql/managed-postgres.ts';

/** The share of one processor for everything together, and the loops that compete for it. */
const QUOTA = 0.4;
const LOOPS = 8;

/** The same without the loops, while a cluster starts or changes its master. */
const CALM_QUOTA = 1;

const SEED = 1;
const PAUSE_MIN: Duration = 500;
const PAUSE_MAX = longestToleratedPause(PRESETS.virtual);

/** From the end of one pause to the next. The shorter time is less than the manual demands. */
const GAP_MIN: Duration = 3_000;
const GAP_MAX: Duration = 20_000;

const MINUTES_WITH_DEFAULT = 2;

/** They have a real-time priority on a real host. */
const DAEMONS = ['koi-elector', 'koi-runner', 'koi-deadman'];

/** How long a view of the overloaded cluster may take. */
const ANSWER_MAX: Duration = 10_000;

/** What happened in one minute. */
interface Minute {
  readonly pauses: readonly Duration[];
  readonly rows: number;
  readonly withoutRow: Duration;
}

/** A time under load, with the same roles at its start. */
interface Stretch {
  readonly minutes: readonly Minute[];
  readonly failovers: number;
  readonly terms: number;
}

interface Outcome {
  readonly stretches: readonly Stretch[];
  /** The least that was left of a master's lease. */
  readonly leaseLeft: Duration;
}

interface Stage {
  readonly quota: CpuQuota;
  readonly network: TestNetwork;
  readonly servers: KoiPostgres;
  readonly random: Random;
  /** Takes a line about each minute. */
  readonly note: (text: string) => void;
}

export const overloadFigures: readonly Figure[] = [
  figureOf('virtual', endureBothWays),
  figureOf('patient', endureBothWays),
  figureOf('default', async (stage, minutes) => [
    await endure(stage, Math.min(minutes, MINUTES_WITH_DEFAULT), 'goes-on'),
  ]),
];

function figureOf(
  preset: PresetName,
  play: (stage: Stage, minutes: number) => Promise<readonly Stretch[]>,
): Figure {
  return {
    name: `overload-${preset}`,
    rounds: 60,
    minutes: true,
    async measure(minutes, note) {
      const quota = new CpuQuota();
      try {
        quota.limit(CALM_QUOTA);
        const outcome = await withCluster({ quota, note }, preset, (stage) => play(stage, minutes));
        return resultsOf(preset, outcome);
      } finally {
        await quota.close();
      }
    },
  };
}

async function withCluster(
  { quota, note }: Pick<Stage, 'quota' | 'note'>,
  preset: PresetName,
  play: (stage: Stage) => Promise<readonly Stretch[]>,
): Promise<Outcome> {
  quota.enter('ordinary');
  const network = await TestNetwork.open([...SERVER_HOSTS, 'client']);
  let servers: KoiPostgres | undefined;
  try {
    servers = await openKoi(network, {
      times: { preset },
      programs: { launcher: launcherWithoutPriorities() },
      // Scripts get koi's own time limits, instead of the short ones of tests.
      unknownKeys: ['services', 'recovery'],
    });
    servers.sql(
      await servers.untilReady(),
      'create table row (text text); grant all on row to app',
    );
    for (const id of SERVER_HOSTS.flatMap((host) => network.processesOf(host)).filter(isDaemon))
      quota.enter('favoured', id);
    const random = new Random(SEED, 'pauses');
    const stretches = await play({ quota, network, servers, random, note });
    const { leader } = await untilLed(servers);
    const { leaseReserve } = await servers.cluster.admin.of(leader).explain({});
    if (leaseReserve?.left === undefined) throw new Error('no runner has had a lease');
    return { stretches, leaseLeft: durationMs(leaseReserve.left) };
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

function isDaemon(id: number): boolean {
  return DAEMONS.includes(readText(`/proc/${id}/comm`).trim());
}

function untilLed({ cluster }: KoiPostgres): Promise<Cluster> {
  return cluster.until('somebody leads', () => true);
}

/** The leader's host is master for half of the time, and another one for the rest. Ends at the first failover. */
async function endureBothWays(stage: Stage, minutes: number): Promise<readonly Stretch[]> {
  const { servers } = stage;
  const stretches: Stretch[] = [];
  for (const [isTogether, length] of [
    [true, Math.ceil(minutes / 2)],
    [false, Math.floor(minutes / 2)],
  ] as const) {
    if (length === 0 || stretches.some(({ failovers }) => failovers > 0)) break;
    const master = await servers.untilReady();
    const { leader } = await untilLed(servers);
    const wanted = SERVER_HOSTS.find((host) => (host === leader) === isTogether) ?? master;
    if (wanted !== master) await servers.switchOver(master, wanted);
    await servers.cluster.until(`${wanted} is master`, (cluster) => cluster.master === wanted);
    stretches.push(await endure(stage, length, 'ends'));
  }
  return stretches;
}

/** Applies the quota, the load and the pauses. */
async function endure(
  stage: Stage,
  length: number,
  afterFailover: 'ends' | 'goes-on',
): Promise<Stretch> {
  const { quota, network, servers, note } = stage;
  const primary = await servers.untilReady();
  const first = await untilLed(servers);
  quota.limit(QUOTA);
  quota.enter('ordinary');
  const application = startApplication(network, primary);
  const endLoops = startBusyLoops(LOOPS);
  // The load must not stretch the pauses.
  quota.enter('favoured');
  const start = performance.now();
  const minutes: Minute[] = [];
  let [seen, lastRowAt] = [first, start];
  try {
    while (minutes.length < length) {
      const pauses: Duration[] = [];
      const end = start + (minutes.length + 1) * 60_000;
      while (performance.now() < end) pauses.push(await pauseOne(stage, seen));
      const rows = application.confirmed.splice(0);
      const between = longestPause(rows, lastRowAt);
      lastRowAt = rows.at(-1)?.at ?? lastRowAt;
      const withoutRow = Math.max(between, performance.now() - lastRowAt);
      const minute = { pauses, rows: rows.length, withoutRow };
      minutes.push(minute);
      const view = await askOnce(servers, seen.leader);
      note(describe(minute, view));
      seen = view ?? seen;
      if (afterFailover === 'ends' && (seen.epoch > first.epoch || seen.master === '')) break;
    }
  } finally {
    endLoops();
    application.end();
    quota.limit(CALM_QUOTA);
  }
  const last = await servers.cluster.until('there is a master', ({ master }) => master !== '');
  const failovers = Number(last.epoch - first.epoch);
  if (afterFailover === 'ends' && failovers > 0) console.error(servers.cluster.tell());
  return { minutes, failovers, terms: Number(last.term - first.term) };
}

/** Asking again and again, as tests do, would be a load of its own. Undefined: no leader has answered. */
async function askOnce({ cluster }: KoiPostgres, elector: string): Promise<Cluster | undefined> {
  const signal = AbortSignal.timeout(ANSWER_MAX);
  const answer = await cluster.admin
    .of(elector)
    .getCluster({}, { signal })
    .catch(() => undefined);
  return answer?.cluster?.leader ? answer.cluster : undefined;
}

/** Pauses a host, most often one with a role, and waits for the gap after it. Returns how long the pause took. */
async function pauseOne(
  { network, servers, random }: Stage,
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
  // After a lost lease koi-deadman may kill a slow koi-runner, which systemd would start again.
  for (const one of SERVER_HOSTS.map((name) => servers.cluster.host(name)))
    if (!one.runs('runner')) one.startDaemon('runner');
  return took;
}

function describe({ pauses, rows, withoutRow }: Minute, view: Cluster | undefined): string {
  const roles =
    view === undefined
      ? 'no leader answers'
      : `${view.leader} leads term ${view.term}, ${view.master || 'nobody'} is master in epoch ${view.epoch}`;
  return `${describePauses(pauses)}; ${rows} rows, none for ${withoutRow.toFixed(0)} ms; ${roles}`;
}

function describePauses(pauses: readonly Duration[]): string {
  return `${pauses.length} pauses of up to ${worst(pauses).toFixed(0)} ms`;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function resultsOf(preset: PresetName, { stretches, leaseLeft }: Outcome): readonly Result[] {
  const minutes = stretches.flatMap((stretch) => stretch.minutes);
  const result = (what: string, value: number, more: Partial<Result> = {}): Result => ({
    what: `overload with ${preset} times, ${what}`,
    value,
    bound: Number.POSITIVE_INFINITY,
    remark: '',
    ...more,
  });
  const count = { unit: '', ...(preset !== 'default' && { bound: 0 }) };
  return [
    result('failovers', sum(stretches.map(({ failovers }) => failovers)), {
      ...count,
      remark: `${minutes.length} minutes, ${describePauses(minutes.flatMap(({ pauses }) => pauses))}`,
    }),
    result('new terms', sum(stretches.map(({ terms }) => terms)), { unit: '' }),
    result('least lease left', leaseLeft),
    result('longest time without a row', worst(minutes.map(({ withoutRow }) => withoutRow)), {
      remark: `${sum(minutes.map(({ rows }) => rows))} rows`,
    }),
    result('minutes without a row', minutes.filter(({ rows }) => rows === 0).length, count),
  ];
}

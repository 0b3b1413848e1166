// Measures what koi costs a healthy database: pgbench under each manager, and on the same replication without one.
// The clusters take short turns, so that a slow minute of the machine concerns all. The processes of the waiting ones
// are stopped. They are not restarted, since Node needs more CPU time in its first minutes.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { PRESETS, type PresetName } from '@koi/lib/config/timing-rules';
import { type PausedHost, pauseHost } from '../../daemons/cluster/host-pause.ts';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { type Figure, meanWithError, median, type Result } from '../figure.ts';
import { managerCpuOf, WARM_UP } from '../idle-hosts.ts';
import { koiPostgres, koiPostgresPatient, koiPostgresVirtual } from './koi-postgres.ts';
import { koiRelease } from './koi-release.ts';
import {
  type ManagedPostgres,
  type PostgresManager,
  SERVER_HOSTS,
  SETTINGS_QUERY,
  untilReplayed,
} from './managed-postgres.ts';
import { patroni } from './patroni.ts';
import { fillDatabase, measureSpeed, type Speed } from './pgbench-load.ts';
import {
  ONE_CORE,
  PINNED_APART,
  PINNED_SERVERS,
  type Placement,
  place,
  SPARE_CORE,
  unpinSelf,
} from './placements.ts';
import { openUnmanaged } from './unmanaged.ts';

/** In percent: of the rate and the average latency, and of the 99th percentile. */
const COST_MAX = 5;
const TAIL_COST_MAX = 25;

/** 75 MB, which fit into `shared_buffers`. Waits for the disk would hide koi's share. */
const SCALE = 5;

interface Load {
  readonly clients: number;
  readonly placement: Placement;
}

const SATURATED: readonly Load[] = [1, 4].map((clients) => ({ clients, placement: ONE_CORE }));

/** These follow `SATURATED`, so the primary's manager begins on the core of its server. */
const UNSATURATED: readonly Load[] = [PINNED_SERVERS, SPARE_CORE, PINNED_APART].map(
  (placement) => ({
    clients: 1,
    placement,
  }),
);

const SECONDS = 6;
const ROUNDS = 8;

/** koi gets over its pause, and the server logs most whole pages after the checkpoint. */
const UNCOUNTED_SECONDS = 4;

const START_QUERY = 'select pg_postmaster_start_time()';

interface Sample extends Speed {
  readonly load: Load;
  /** All processes of the three hosts but PostgreSQL's, in percent of one core. */
  readonly cpu: number;
}

interface Side {
  readonly name: string;
  readonly network: TestNetwork;
  readonly servers: ManagedPostgres;
  readonly loads: readonly Load[];
  /** How long the manager takes to suspend a primary that is cut off. */
  readonly suspendsWithin: Duration;
  /** The start times of all servers that have been its primary. */
  readonly starts: Set<string>;
  readonly samples: Sample[];
  readonly paused: PausedHost[];
}

/** A sudden pause would end in a failover. After an outage of the network, the same primary continues. */
async function pause({ network, paused, suspendsWithin }: Side): Promise<void> {
  const restore = network.stopSwitch();
  await sleep(suspendsWithin);
  for (const host of SERVER_HOSTS) paused.push(pauseHost(network, host));
  restore();
}

function wake({ paused }: Side): void {
  for (const host of paused.splice(0)) host.wake();
}

/** Leaves no unwritten pages for the next turn of any cluster. */
async function checkpoint({ servers }: Side): Promise<void> {
  const primary = await servers.untilReady();
  for (const host of new Set([primary, ...SERVER_HOSTS])) servers.sql(host, 'checkpoint');
}

async function prepare(side: Side): Promise<void> {
  const { name, network, servers } = side;
  const primary = await servers.untilReady();
  servers.sql(primary, 'grant create on schema public to app');
  await fillDatabase(network, primary, SCALE);
  console.log(`  ${name}: ${servers.sql(primary, SETTINGS_QUERY)}`);
  side.starts.add(servers.sql(primary, START_QUERY));
  await checkpoint(side);
}

function describeLoad({ clients, placement }: Load): string {
  return `pgbench -c ${clients}, ${placement.name}`;
}

async function takeTurn(side: Side, note: (text: string) => void): Promise<void> {
  const { name, network, servers, loads, samples } = side;
  wake(side);
  const primary = await servers.untilReady();
  place(network, primary, ONE_CORE);
  const most = Math.max(...loads.map(({ clients }) => clients));
  await measureSpeed(network, primary, most, UNCOUNTED_SECONDS);
  for (const load of loads) {
    place(network, primary, load.placement);
    // After a pause, a standby can seem to stream while its connection waits for a retransmission.
    await untilReplayed(servers, primary);
    const [start, before] = [performance.now(), managerCpuOf(network)];
    const speed = await measureSpeed(network, primary, load.clients, SECONDS);
    const cpu = (100 * (managerCpuOf(network) - before)) / ((performance.now() - start) / 1_000);
    samples.push({ ...speed, load, cpu });
    const latency = `${speed.latency.toFixed(2)} ms, 99 % within ${speed.tail.toFixed(2)} ms`;
    note(
      `${name} on ${primary}, ${describeLoad(load)}: ${speed.rate.toFixed(0)} a second, ${latency}`,
    );
  }
  side.starts.add(servers.sql(primary, START_QUERY));
  await checkpoint(side);
  await pause(side);
}

async function takeTurns(sides: readonly Side[], rounds: number, note: (text: string) => void) {
  // Fewer rounds are only for trying the bench itself.
  if (rounds >= ROUNDS) {
    console.log(`  ${WARM_UP / 1_000} s to warm up`);
    await sleep(WARM_UP);
  }
  for (const side of sides) await pause(side);
  for (let round = 0; round < rounds; round += 1)
    for (const side of sides) await takeTurn(side, note);
}

function spread(values: readonly number[], unit: string): string {
  const [middle, least, most] = [median(values), Math.min(...values), Math.max(...values)].map(
    (value) => Number(value.toPrecision(3)),
  );
  return `median ${middle} ${unit}, ${least} to ${most}`;
}

function compare(managed: Side, bare: Side, load: Load): readonly Result[] {
  const title = `${managed.name}: ${describeLoad(load)}`;
  const valuesOf = ({ samples }: Side, key: keyof Speed | 'cpu') =>
    samples.filter((one) => one.load === load).map((one) => one[key]);
  const cost = (key: keyof Speed, what: string, unit: string, bound: number): Result => {
    const [ours, theirs] = [valuesOf(managed, key), valuesOf(bare, key)];
    // Dividing by each round's own value would turn noise into a cost.
    const percent = meanWithError(theirs).mean / (key === 'rate' ? -100 : 100);
    const { mean, error } = meanWithError(
      ours.map((value, round) => (value - (theirs[round] ?? Number.NaN)) / percent),
    );
    const both = `${spread(ours, unit)}; ${bare.name}: ${spread(theirs, unit)}`;
    const remark = `standard error ${error.toFixed(1)} in ${ours.length} rounds; ${both}`;
    return { what: `${title}, ${what}`, value: mean, unit: '%', bound, remark };
  };
  return [
    cost('rate', 'fewer transactions', 'a second', COST_MAX),
    cost('latency', 'more average latency', 'ms', COST_MAX),
    cost('tail', 'more latency at the 99th percentile', 'ms', TAIL_COST_MAX),
    {
      what: `${title}, the manager's share of one core, for three hosts together`,
      value: median(valuesOf(managed, 'cpu')),
      unit: '%',
      bound: Number.POSITIVE_INFINITY,
      remark: spread(valuesOf(managed, 'cpu'), '%'),
    },
  ];
}

function resultsOf(managed: Side, bare: Side): readonly Result[] {
  return [
    ...managed.loads.flatMap((load) => compare(managed, bare, load)),
    {
      what: `${managed.name}: restarts and changes of the primary`,
      value: managed.starts.size - 1,
      unit: '',
      bound: 0,
      remark: 'they spoil the comparison',
    },
  ];
}

/** Only the first manager's results have bounds. */
function costFigure(
  name: string,
  timing: PresetName,
  loads: readonly Load[],
  ...managers: readonly PostgresManager[]
): Figure {
  const { masterLease, demoteGrace } = PRESETS[timing];
  return {
    name: `healthy-${name}`,
    rounds: ROUNDS,
    places: (1 + managers.length) * loads.length,
    async measure(rounds, note) {
      const closes: (() => unknown)[] = [unpinSelf];
      const openSide = async (
        name: string,
        open: PostgresManager['open'],
        suspendsWithin: Duration,
      ) => {
        const network = await TestNetwork.open([...SERVER_HOSTS, 'client']);
        closes.unshift(() => network.close());
        const side: Side = {
          name,
          network,
          servers: await open(network),
          loads,
          suspendsWithin,
          starts: new Set(),
          samples: [],
          paused: [],
        };
        closes.unshift(() => {
          wake(side);
          return side.servers.close();
        });
        await prepare(side);
        return side;
      };
      try {
        const bare = await openSide('no manager', openUnmanaged, 0);
        const managed: Side[] = [];
        for (const manager of managers) {
          const { name, missing, open } = manager;
          console.log(
            missing === undefined ? manager.describe() : `${name} is not measured: ${missing}`,
          );
          if (missing === undefined)
            managed.push(
              await openSide(name, open, manager === patroni ? 0 : masterLease + demoteGrace),
            );
        }
        await takeTurns([bare, ...managed], rounds, note);
        const [own = [], ...others] = managed.map((side) => resultsOf(side, bare));
        return [
          ...own,
          ...others.flat().map((one) => ({ ...one, bound: Number.POSITIVE_INFINITY })),
        ];
      } finally {
        for (const close of closes) await close();
      }
    },
  };
}

export const healthyCostFigures: readonly Figure[] = [
  costFigure('default', 'default', [...SATURATED, ...UNSATURATED], koiPostgres, patroni),
  costFigure('release', 'default', SATURATED, koiPostgres, koiRelease),
  costFigure('virtual', 'virtual', SATURATED, koiPostgresVirtual),
  costFigure('patient', 'patient', SATURATED, koiPostgresPatient),
];

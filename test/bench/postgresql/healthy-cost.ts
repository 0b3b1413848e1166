// Measures what koi costs a healthy database: pgbench under koi, and on the same replication without a manager.
// The two clusters take short turns, so that a slow minute of the machine concerns both. All processes of the waiting
// one are stopped. They are not restarted, since Node needs more CPU time in its first minutes.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { PRESETS, type PresetName } from '@koi/lib/config/timing-rules';
import { type PausedHost, pauseHost } from '../../cluster/host-pause.ts';
import { TestNetwork } from '../../cluster/test-network.ts';
import { type Figure, meanWithError, median, type Result } from '../figure.ts';
import { managerCpuOf, WARM_UP } from '../idle-hosts.ts';
import { koiPostgres, koiPostgresPatient } from './koi-postgres.ts';
import {
  type ManagedPostgres,
  type PostgresManager,
  SERVER_HOSTS,
  SETTINGS_QUERY,
  untilReplayed,
} from './managed-postgres.ts';
import { fillDatabase, measureSpeed, type Speed } from './pgbench-load.ts';
import { openUnmanaged } from './unmanaged.ts';

/** In percent. */
const COST_MAX = 3;

/** 75 MB, which fit into `shared_buffers`. Waits for the disk would hide koi's share. */
const SCALE = 5;

/** One client leaves processors idle. Four compete for them with the daemons of all three hosts. */
const CLIENTS = [1, 4];

/** A whole turn must stay well below the minute after which koi kills a suspended primary. */
const SECONDS = 10;
const ROUNDS = 10;

/** koi gets over its pause, and the server logs most whole pages after the checkpoint. */
const UNCOUNTED_SECONDS = 5;

const START_QUERY = 'select pg_postmaster_start_time()';

interface Sample extends Speed {
  readonly clients: number;
  /** All processes of the three hosts but PostgreSQL's, in percent of one core. */
  readonly cpu: number;
}

interface Side {
  readonly name: string;
  readonly network: TestNetwork;
  readonly servers: ManagedPostgres;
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

/** Leaves no unwritten pages for the next turn of either cluster. */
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

async function takeTurn(side: Side, note: (text: string) => void): Promise<void> {
  const { name, network, servers, samples } = side;
  wake(side);
  const primary = await servers.untilReady();
  await measureSpeed(network, primary, Math.max(...CLIENTS), UNCOUNTED_SECONDS);
  for (const clients of CLIENTS) {
    // After a pause, a standby can seem to stream while its connection waits for a retransmission.
    await untilReplayed(servers, primary);
    const [start, before] = [performance.now(), managerCpuOf(network)];
    const speed = await measureSpeed(network, primary, clients, SECONDS);
    const cpu = (100 * (managerCpuOf(network) - before)) / ((performance.now() - start) / 1_000);
    samples.push({ ...speed, clients, cpu });
    const latency = `${speed.latency.toFixed(2)} ms, 99 % within ${speed.tail.toFixed(2)} ms`;
    note(`${name}, -c ${clients} on ${primary}: ${speed.rate.toFixed(0)} a second, ${latency}`);
  }
  side.starts.add(servers.sql(primary, START_QUERY));
  await checkpoint(side);
  await pause(side);
}

function spread(values: readonly number[], unit: string): string {
  const [middle, least, most] = [median(values), Math.min(...values), Math.max(...values)].map(
    (value) => Number(value.toPrecision(3)),
  );
  return `median ${middle} ${unit}, ${least} to ${most}`;
}

function compare(koi: Side, bare: Side, clients: number): readonly Result[] {
  const title = `${koi.name}: pgbench -c ${clients}`;
  const valuesOf = ({ samples }: Side, key: keyof Sample) =>
    samples.filter((one) => one.clients === clients).map((one) => one[key]);
  const cost = (key: keyof Speed, what: string, unit: string, bound: number): Result => {
    const [ours, theirs] = [valuesOf(koi, key), valuesOf(bare, key)];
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
    cost('tail', 'more latency at the 99th percentile', 'ms', Number.POSITIVE_INFINITY),
    {
      what: `${title}, koi's share of one core, for three hosts together`,
      value: median(valuesOf(koi, 'cpu')),
      unit: '%',
      bound: Number.POSITIVE_INFINITY,
      remark: spread(valuesOf(koi, 'cpu'), '%'),
    },
  ];
}

function costFigure(timing: PresetName, manager: PostgresManager): Figure {
  const { masterLease, demoteGrace } = PRESETS[timing];
  return {
    name: `healthy-${timing}`,
    rounds: ROUNDS,
    places: 2 * CLIENTS.length,
    async measure(rounds, note) {
      const closes: (() => unknown)[] = [];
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
        console.log(manager.describe());
        const bare = await openSide('no manager', openUnmanaged, 0);
        const koi = await openSide(manager.name, manager.open, masterLease + demoteGrace);
        // Fewer rounds are only for trying the bench itself.
        if (rounds >= ROUNDS) {
          console.log(`  ${WARM_UP / 1_000} s to warm up`);
          await sleep(WARM_UP);
        }
        await pause(koi);
        for (let round = 0; round < rounds; round += 1)
          for (const side of [bare, koi]) await takeTurn(side, note);
        return [
          ...CLIENTS.flatMap((clients) => compare(koi, bare, clients)),
          {
            what: `${koi.name}: restarts and changes of the primary`,
            value: koi.starts.size - 1,
            unit: '',
            bound: 0,
            remark: 'they spoil the comparison',
          },
        ];
      } finally {
        for (const close of closes) await close();
      }
    },
  };
}

export const healthyCostFigures: readonly Figure[] = [
  costFigure('default', koiPostgres),
  costFigure('patient', koiPostgresPatient),
];

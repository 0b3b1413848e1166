// Measures what a manager costs a healthy database. pgbench runs in many short pairs on one cluster: once as usual, and
// once while the manager's processes are stopped. Both runs of a pair thus have the same servers and the same moment.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { type Figure, meanWithError, type Result } from '../figure.ts';
import { isPostgres, managerCpuOf, WARM_UP } from '../idle-hosts.ts';
import { koiPostgres, koiPostgresVirtual } from './koi-postgres.ts';
import { koiReleaseVirtual } from './koi-release.ts';
import { type ManagedPostgres, SERVER_HOSTS } from './managed-postgres.ts';
import { patroni } from './patroni.ts';
import { fillDatabase, measureSpeed, tailOf } from './pgbench-load.ts';

/** In percent, for `virtual`: of the rate, and of the 99th percentile. Both are two errors above what koi costs. */
const COST_MAX = { rate: 10, tail: 55 } as const;

/** Pairs are added until the standard error of the drop in the rate is at most this many points. */
const ERROR_MAX = 2;

/** 75 MB, which fit into `shared_buffers`. Waits for the disk would hide the manager's share. */
const SCALE = 5;
const CLIENTS = 4;

/** The length of a run. Two of them in a row are shorter than the pause that `virtual` tolerates. */
const SECONDS = 1;

/** Each round has so many pairs, which gives it enough transactions for a 99th percentile. */
const PAIRS = 6;
const ROUNDS_MIN = 8;
const ROUNDS_MAX = 30;

/** The time in which a woken manager catches up on what it has missed. It does not count. */
const CATCHING_UP: Duration = 500;

/** The runs of one kind within a round. */
interface Runs {
  readonly rates: number[];
  readonly latencies: Duration[];
}

type Round = Readonly<Record<'managed' | 'bare', Runs>>;

/** One manager's cluster. */
class Side {
  readonly name: string;
  readonly rounds: Round[] = [];
  /** Of all processes but PostgreSQL's, on three hosts, while they ran during pgbench. In seconds. */
  readonly usage = { cpu: 0, time: 0 };
  readonly #network: TestNetwork;
  readonly #servers: ManagedPostgres;
  #stopped: readonly number[] = [];
  #primary = '';

  constructor(name: string, network: TestNetwork, servers: ManagedPostgres) {
    this.name = name;
    this.#network = network;
    this.#servers = servers;
  }

  async fill(): Promise<void> {
    const primary = await this.#servers.untilReady();
    this.#servers.sql(primary, 'grant create on schema public to app');
    await fillDatabase(this.#network, primary, SCALE);
  }

  stopManager(): void {
    const all = SERVER_HOSTS.flatMap((host) => this.#network.processesOf(host));
    this.#stopped = all.filter((id) => !isPostgres(id));
    for (const id of this.#stopped) signalProcess(id, 'SIGSTOP');
  }

  wakeManager(): void {
    for (const id of this.#stopped) signalProcess(id, 'SIGCONT');
    this.#stopped = [];
  }

  /** Waits until the woken manager has its primary again. With short leases, the pause has cost the master its own. */
  async #resume(): Promise<void> {
    this.wakeManager();
    await sleep(CATCHING_UP);
    const primary = await this.#servers.untilReady();
    if (primary !== this.#primary) pin(this.#network, primary);
    this.#primary = primary;
  }

  /** Ends a long pause, and warms the servers up. The dearest case is a primary on the leader's host. */
  async begin(): Promise<void> {
    await this.#resume();
    await this.#servers.placePrimary?.(true);
    await this.#resume();
    await measureSpeed(this.#network, this.#primary, CLIENTS, 5 * SECONDS);
  }

  /** The order within a pair alternates, so that a trend of the machine favours neither kind. */
  async playRound(): Promise<Round> {
    const round: Round = {
      managed: { rates: [], latencies: [] },
      bare: { rates: [], latencies: [] },
    };
    for (let pair = 0; pair < PAIRS; pair += 2) {
      await this.#runManaged(round.managed);
      this.stopManager();
      // The servers get the same rest before both kinds of runs.
      await sleep(CATCHING_UP);
      await this.#run(round.bare);
      await this.#run(round.bare);
      await this.#resume();
      await this.#runManaged(round.managed);
    }
    this.rounds.push(round);
    return round;
  }

  async #runManaged(runs: Runs): Promise<void> {
    const [before, start] = [managerCpuOf(this.#network), performance.now()];
    await this.#run(runs);
    this.usage.time += (performance.now() - start) / 1_000;
    this.usage.cpu += managerCpuOf(this.#network) - before;
  }

  async #run(runs: Runs): Promise<void> {
    const { rate, latencies } = await measureSpeed(this.#network, this.#primary, CLIENTS, SECONDS);
    runs.rates.push(rate);
    runs.latencies.push(...latencies);
  }

  /** Stops the manager, and leaves no unwritten pages for the turn of another cluster. */
  end(): void {
    for (const host of SERVER_HOSTS) this.#servers.sql(host, 'checkpoint');
    this.stopManager();
  }
}

/** Gives the primary's host the first core. The other hosts share the second with pgbench, which inherits ours. */
function pin(network: TestNetwork, primary: string): void {
  pinSelf('1');
  for (const host of SERVER_HOSTS) {
    // This fails for a process that has just exited.
    for (const id of network.processesOf(host))
      spawnSync('taskset', ['-apc', host === primary ? '0' : '1', `${id}`]);
  }
}

function pinSelf(cores: string): void {
  execFileSync('taskset', ['-apc', cores, `${process.pid}`]);
}

function rateOf({ rates }: Runs): number {
  return meanWithError(rates).mean;
}

/** By how many percent a value is higher under the manager, and the two means from which that follows. */
function riseOf(rounds: readonly Round[], valueIn: (runs: Runs) => number) {
  const meanOf = (kind: keyof Round) => meanWithError(rounds.map((one) => valueIn(one[kind]))).mean;
  const [managed, bare] = [meanOf('managed'), meanOf('bare')];
  // Dividing by each round's own value would turn noise into a cost.
  const rises = rounds.map((one) => (100 * (valueIn(one.managed) - valueIn(one.bare))) / bare);
  return { ...meanWithError(rises), managed, bare };
}

function resultsOf({ name, rounds, usage }: Side): readonly Result[] {
  const [rate, tail] = [riseOf(rounds, rateOf), riseOf(rounds, tailOf)];
  const bounds = name === koiPostgresVirtual.name ? COST_MAX : undefined;
  const remarkOn = ({ error, managed, bare }: typeof rate, unit: string) =>
    `standard error ${error.toFixed(1)} in ${rounds.length * PAIRS} pairs; ` +
    `${managed.toFixed(1)} ${unit}, without it ${bare.toFixed(1)}`;
  const result = (what: string, value: number, remark: string, bound?: number): Result => ({
    what: `${name}: pgbench, ${what}`,
    value,
    unit: '%',
    bound: bound ?? Number.POSITIVE_INFINITY,
    remark,
  });
  return [
    result('fewer transactions', -rate.mean, remarkOn(rate, 'a second'), bounds?.rate),
    result('more latency at the 99th percentile', tail.mean, remarkOn(tail, 'ms'), bounds?.tail),
    result("the manager's share of a core, on three hosts", (100 * usage.cpu) / usage.time, ''),
  ];
}

/** `most`: a limit on the rounds. One below `ROUNDS_MIN` is only for trying the bench, and skips the warm-up. */
async function takeTurns(sides: readonly Side[], most: number, note: (text: string) => void) {
  if (most >= ROUNDS_MIN) {
    console.log(`  ${WARM_UP / 1_000} s to warm up`);
    await sleep(WARM_UP);
  }
  for (const side of sides) side.end();
  for (const side of sides) {
    const { name, rounds } = side;
    const isExact = () => rounds.length >= ROUNDS_MIN && riseOf(rounds, rateOf).error <= ERROR_MAX;
    await side.begin();
    while (rounds.length < most && !isExact()) {
      const { managed, bare } = await side.playRound();
      note(`${name}: ${rateOf(managed).toFixed(0)} a second, without ${rateOf(bare).toFixed(0)}`);
    }
    side.end();
  }
}

const MANAGERS = [koiPostgresVirtual, patroni, koiReleaseVirtual, koiPostgres];

export const healthyCostFigure: Figure = {
  name: 'healthy',
  rounds: ROUNDS_MAX,
  places: MANAGERS.length,
  async measure(rounds, note) {
    const sides: Side[] = [];
    await using cleanups = new AsyncDisposableStack();
    cleanups.defer(() => pinSelf(`0-${cpus().length - 1}`));
    for (const { name, missing, describe, open } of MANAGERS) {
      console.log(missing === undefined ? describe() : `${name} is not measured: ${missing}`);
      if (missing !== undefined) continue;
      const network = await TestNetwork.open([...SERVER_HOSTS, 'client']);
      cleanups.defer(() => network.close());
      const servers = cleanups.adopt(await open(network), (opened) => opened.close());
      const side = new Side(name, network, servers);
      cleanups.defer(() => side.wakeManager());
      await side.fill();
      sides.push(side);
    }
    await takeTurns(sides, rounds, note);
    return sides.flatMap(resultsOf);
  },
};

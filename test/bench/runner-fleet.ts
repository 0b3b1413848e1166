// Runs many runners in this one process, which electors cannot distinguish from runners on real hosts. This measures
// the load of a large cluster on its electors without twenty hosts.
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { readTlsMaterial } from '@koi/lib/tls/tls-files';
import type { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { FleetRunner } from './fleet-runner.ts';

/** The longest time to wait for anything. */
const WAIT_MAX: Duration = 20_000;
const LOOK_EVERY: Duration = 20;

type Attach = (onPromote: () => void) => FleetRunner;

export class RunnerFleet {
  readonly #attach: ReadonlyMap<string, Attach>;
  readonly #runners = new Map<string, FleetRunner>();
  /** Called with the name of a runner that is told to be master. */
  #onPromote: (name: string) => void = () => {};

  private constructor(attach: ReadonlyMap<string, Attach>) {
    this.#attach = attach;
  }

  /** Starts the given number of runners, with certificates from the cluster's CA. */
  static async start(
    cluster: TestCluster,
    electors: readonly string[],
    count: number,
  ): Promise<RunnerFleet> {
    const { pki, name: clusterName } = cluster;
    if (pki === undefined) throw new Error('the cluster has no certificates');
    const addresses = electors.map((name) => ({ name, address: cluster.address(name) }));
    const attach = new Map<string, Attach>();
    for (let number = 1; number <= count; number += 1) {
      const name = `r${number}`;
      const material = readTlsMaterial(await pki.issue({ name, roles: ['runner'] }), clusterName);
      attach.set(name, (onPromote) => {
        return new FleetRunner({
          cluster: clusterName,
          name,
          electors: addresses,
          tlsOf: (elector) => ({
            cluster: clusterName,
            material: () => material,
            expected: { role: 'elector', name: elector },
          }),
          onPromote,
        });
      });
    }
    const fleet = new RunnerFleet(attach);
    // One after the other: together, their handshakes in this one process would take longer than each of them waits.
    for (const name of attach.keys()) {
      fleet.#start(name);
      await fleet.#until(() => fleet.#runners.get(name)?.attached || undefined);
    }
    return fleet;
  }

  /** Number of reports sent by the runners that are alive. */
  get reports(): number {
    return [...this.#runners.values()].reduce((sum, runner) => sum + runner.reports, 0);
  }

  /** Waits until one runner is master and all others are standby. Returns the master. */
  untilSettled(): Promise<FleetRunner> {
    return this.#until(() => {
      const all = [...this.#runners.values()];
      const [master, ...more] = all.filter(({ promoted }) => promoted);
      const others = all.filter((runner) => runner !== master);
      const ready = others.every(({ state, attached }) => attached && state === 'standby');
      return master?.state === 'master' && more.length === 0 && ready ? master : undefined;
    });
  }

  /**
   * Ends the master and all of its streams. Returns how long it takes until another runner is told to be master, and
   * restarts the lost one.
   */
  async failover(): Promise<Duration> {
    const master = await this.untilSettled();
    const promoted = new Promise<Duration>((resolve, reject) => {
      const inVain = () => reject(new Error(`nobody was promoted within ${WAIT_MAX} ms`));
      const timer = setTimeout(inVain, WAIT_MAX);
      this.#onPromote = () => {
        clearTimeout(timer);
        resolve(performance.now());
      };
    });
    this.#runners.delete(master.name);
    const { at, gone } = master.end();
    const took = (await promoted) - at;
    await gone;
    this.#start(master.name);
    await this.untilSettled();
    return took;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#runners.values()].map((runner) => runner.end().gone));
  }

  async #until<Found>(find: () => Found | undefined): Promise<Found> {
    const all = () =>
      [...this.#runners.values()].map(({ name, state, attached }) => {
        return `${name} is ${state}${attached ? '' : ' and misses an elector'}`;
      });
    const wait = { what: 'the runners settle', limit: WAIT_MAX, every: LOOK_EVERY };
    return await until(find, { ...wait, explain: () => all().join(', ') });
  }

  #start(name: string): void {
    const runner = this.#attach.get(name)?.(() => this.#onPromote(name));
    if (runner !== undefined) this.#runners.set(name, runner);
  }
}

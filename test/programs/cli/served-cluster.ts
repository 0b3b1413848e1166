// A whole cluster in the test's process, for transcripts of koi-admin: the production cores and loops in simulated
// time, and the real admin service on real sockets. The test controls the time. It stands still until every watching
// command has read the last change, so that the output is always the same.

import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { koiError } from '@koi/lib/rpc/errors';
import { createServer, type Listener, listen } from '@koi/lib/server/server';
import { createAdminService } from '../../../services/elector/src/io/admin/admin-service.ts';
import type { OpenOrders } from '../../../services/elector/src/io/admin/open-orders.ts';
import { createRelay } from '../../../services/elector/src/io/admin/relay.ts';
import { PeerBuilds } from '../../../services/elector/src/io/peers/peer-builds.ts';
import { Cluster } from '../../sim/cluster/cluster.ts';
import type { SimElector } from '../../sim/hosts/sim-elector.ts';
import type { SimHost } from '../../sim/hosts/sim-host.ts';
import type { Plan } from '../../sim/plan/plan.ts';
import { parseCluster } from '../../sim/scenarios/scenario-plan.ts';
import { Simulation } from '../../sim/simulation/simulation.ts';
import { Watchers } from './watchers.ts';

/** The longest simulated time for a command. */
const COMMAND_MAX = 60_000;

/** The steps of simulated time while a command runs, in milliseconds. */
const STEP = 1;

/** The name of the cluster. */
const CLUSTER = 'shop';

interface Served {
  readonly elector: SimElector;
  readonly watchers: Watchers;
  readonly listeners: readonly Listener[];
}

export class ServedCluster {
  readonly sim: Simulation;
  readonly cluster: Cluster;
  readonly #folder: string;
  readonly #served = new Map<string, Served>();
  /** The TCP address of each elector. */
  readonly addresses = new Map<string, string>();

  /** `words`: like those of the `cluster` command in test/sim/stories, but the nodes are called a, b, c. */
  constructor(words: string, folder: string) {
    this.sim = new Simulation(false);
    this.#folder = folder;
    const { plan } = parseCluster({ number: 1, text: words });
    this.cluster = new Cluster(renamed(plan), this.sim, []);
    for (const elector of this.cluster.electors) {
      elector.list = elector.list.map((one) => ({ ...one, address: shownAddress(one.name) }));
    }
    this.cluster.start();
  }

  /** The path of an elector's socket. */
  socketOf(name: string): string {
    return `${this.#folder}/${name}.sock`;
  }

  host(name: string): SimHost {
    const host = this.cluster.hosts.find((one) => one.name === name);
    if (host === undefined) throw new Error(`there is no ${name}`);
    return host;
  }

  /** Lets simulated time pass; every watching command reads all changes. */
  async run(duration: number): Promise<void> {
    const until = this.sim.now + duration;
    while (this.sim.now < until) {
      this.sim.run(Math.min(until, this.sim.now + STEP));
      this.#check();
      await this.settled();
    }
  }

  /** Lets time pass until a condition is true, for at most a minute. */
  async runUntil(holds: () => boolean, what: string): Promise<void> {
    const until = this.sim.now + COMMAND_MAX;
    while (!holds()) {
      if (this.sim.now >= until) throw new Error(`it did not come to "${what}"`);
      await this.run(STEP);
    }
  }

  /** Resolves when every watching command has read all changes. */
  async settled(): Promise<void> {
    for (const { watchers } of this.#served.values()) await watchers.settled();
  }

  /** Whether any command watches the cluster. */
  get watched(): boolean {
    return [...this.#served.values()].some(({ watchers }) => watchers.open > 0);
  }

  /** Opens listeners for running electors, and closes those of dead ones. */
  async serve(): Promise<void> {
    for (const elector of this.cluster.electors) {
      const served = this.#served.get(elector.name);
      if (elector.alive && served === undefined) {
        this.#served.set(elector.name, await this.#listen(elector));
      } else if (!elector.alive && served !== undefined) {
        this.#served.delete(elector.name);
        await Promise.all(served.listeners.map((listener) => listener.destroy()));
      }
    }
  }

  async close(): Promise<void> {
    for (const { listeners } of this.#served.values()) {
      await Promise.all(listeners.map((listener) => listener.stop(0)));
    }
    this.#served.clear();
  }

  #check(): void {
    if (this.sim.violation !== undefined) throw new Error(this.sim.violation);
  }

  async #listen(elector: SimElector): Promise<Served> {
    const { name } = elector;
    const watchers = new Watchers();
    elector.onChange = () => watchers.raise();
    const addressOf = (other: string) => this.addresses.get(other);
    const core = () => {
      if (elector.core === undefined) throw koiError('STREAM_ENDED', `${name} is gone`);
      return elector.core;
    };
    const { clock } = elector.host;
    const builds = new PeerBuilds(name);
    // A fixed version keeps the transcripts the same from one release to the next.
    builds.add(elector, { role: 'elector', name }, { version: '0.3.0', commit: '' });
    const service = createAdminService({
      builds,
      self: { cluster: CLUSTER, name },
      book: this.#book(elector),
      relay: createRelay({ name, addressOf }),
      electors: [...this.addresses.keys()],
      changes: watchers,
      clock,
      // The elector may have a new core after a restart.
      core: {
        get leader() {
          return elector.leader;
        },
        get events() {
          return core().events;
        },
        cluster: (now) => core().cluster(now),
        explain: (...asked) => core().explain(...asked),
        present: (...asked) => core().present(...asked),
      },
    });
    const listeners: Listener[] = [];
    const port = this.addresses.get(name) ?? '127.0.0.1:0';
    for (const address of [port, `unix:${this.socketOf(name)}`]) {
      const server = createServer();
      server.add(AdminService, service);
      listeners.push(await listen(server, address));
    }
    this.addresses.set(name, listeners[0]?.address ?? port);
    return { elector, watchers, listeners };
  }

  /** Runs each command at once, and lets as much simulated time pass as it needs. */
  #book(elector: SimElector): Pick<OpenOrders, 'order'> {
    return {
      order: (command, _signal, _orderedBy, group) =>
        new Promise((resolve, reject) => {
          let over = false;
          const done: Parameters<SimElector['order']>[1] = (outcome) => {
            const { revision, held = false, choice, reason, text = '' } = outcome;
            over = true;
            if (revision !== undefined) resolve({ revision, held, ...(choice && { choice }) });
            else reject(koiError(reason ?? 'OUTCOME_UNKNOWN', text));
          };
          elector.order(command, done, group);
          const until = this.sim.now + COMMAND_MAX;
          while (!over && this.sim.now < until) this.sim.run(this.sim.now + STEP);
          if (!over) reject(koiError('OUTCOME_UNKNOWN', 'the command was not answered'));
        }),
    };
  }
}

/** The address of an elector in the output: the real ports are random. */
export function shownAddress(name: string): string {
  return `10.0.0.${name.charCodeAt(0) - 'a'.charCodeAt(0) + 1}:42012`;
}

/** Gives host, elector and runner the same name, as on real hosts. */
function renamed(plan: Plan): Plan {
  const hosts = plan.hosts.map((host) => {
    const name = host.name.replace('host-', '');
    const { elector, runner } = host;
    return {
      ...host,
      name,
      elector: elector && { ...elector, name },
      runner: runner && { ...runner, name },
    };
  });
  return { ...plan, hosts };
}

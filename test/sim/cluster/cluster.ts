// A complete simulated cluster: the hosts that a plan describes, and the streams between them.
import type { Times } from '../../../services/elector/src/core/facts/options.ts';
import { ServerCluster } from '../database/server-cluster.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import { type HostKit, SimHost } from '../hosts/sim-host.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import { MirrorPair } from '../mirror/mirror-pair.ts';
import type { AnyConnection } from '../network/connection.ts';
import { drawFlowControl, UNLIMITED } from '../network/flow-control.ts';
import { Network } from '../network/network.ts';
import { plainCodec, wireCodec } from '../network/packet.ts';
import { PoolerCluster } from '../pgbouncer/pooler-cluster.ts';
import type { Plan } from '../plan/plan.ts';
import { RedisCluster } from '../redis/redis-cluster.ts';
import { Random } from '../simulation/random.ts';
import type { SimProcess } from '../simulation/sim-process.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { Membership } from './membership.ts';
import type { Observer } from './observer.ts';
import { observeAll } from './observer.ts';

/** Closed streams are forgotten once there are more streams than this. */
const CONNECTIONS_KEPT = 200;

/** The second SQL database has another seed, or its standbys would hang together with those of the first. */
function secondServersOf(plan: Plan, sim: Simulation, network: Network) {
  const { commits, hasSecondDatabase, seed } = plan;
  if (commits === undefined || !hasSecondDatabase) return undefined;
  return new ServerCluster({ ...plan, seed: seed + 1, isMysql: false }, commits, sim, network);
}

export class Cluster {
  readonly plan: Plan;
  readonly sim: Simulation;
  readonly network: Network;
  readonly hosts: readonly SimHost[];
  readonly membership: Membership;
  /** The runners of the services in no group. */
  readonly runners: readonly SimRunner[];
  /** The runners of the second service group; empty if there is none. */
  readonly seconds: readonly SimRunner[];
  /** The protocol times in every host's configuration. Daemons adopt new ones when they restart. */
  times: Times;
  /** All protocol times ever used: leases and grants given under them still have to run out (P3, M2). */
  readonly pastTimes = new Set<Times>();
  /** How often hosts were frozen, had a slow network, and had their protocol times changed. */
  frozen = 0;
  distant = 0;
  timesChanged = 0;
  /** How often a whole host was paused with its services. */
  halted = 0;
  /** How often all hosts lost their power at once. */
  powerCuts = 0;
  /** The databases of the service that replicates its data; absent if there is none. */
  readonly servers: ServerCluster | undefined;
  /** Those, and the databases of a second such service. */
  readonly sqlClusters: readonly ServerCluster[];
  /** The services that an administrator wants in the second group. Some hosts may not have the change yet. */
  readonly movedIntoGroup = new Set<string>();
  readonly redis: RedisCluster | undefined;
  readonly poolers: PoolerCluster | undefined;
  readonly mirror: MirrorPair | undefined;
  readonly #kit: HostKit;
  /** Additional hosts that are not in the plan. */
  #twins: SimHost[] = [];
  #twinsAdded = 0;
  #connections: AnyConnection[] = [];

  constructor(plan: Plan, sim: Simulation, observers: readonly Observer[]) {
    const draw = (name: string) => new Random(plan.seed, name);
    this.plan = plan;
    this.times = plan.times;
    this.pastTimes.add(plan.times);
    this.sim = sim;
    this.network = new Network(sim, plan.weather, draw('network'));
    for (const { name, message } of plan.slowHosts ?? [])
      if (message > 0) this.network.far.set(name, message);
    this.servers = plan.commits && new ServerCluster(plan, plan.commits, sim, this.network);
    const secondServers = secondServersOf(plan, sim, this.network);
    this.sqlClusters = [this.servers ?? [], secondServers ?? []].flat();
    this.redis = plan.redis && new RedisCluster(plan, plan.redis, sim, this.network);
    this.poolers =
      this.servers && plan.hasPoolers
        ? new PoolerCluster(this.servers, sim, this.network)
        : undefined;
    this.mirror = plan.hasMirror ? new MirrorPair(sim, this.network) : undefined;
    const kit: HostKit = {
      plan,
      sim,
      network: this.network,
      codec: plan.overWire ? wireCodec : plainCodec,
      flow: plan.overWire ? drawFlowControl(draw('flow control')) : UNLIMITED,
      observer: observeAll(this.poolers ? [...observers, this.poolers] : observers),
      servers: this.servers,
      secondServers,
      redis: this.redis,
      poolers: this.poolers,
      mirror: this.mirror,
      draw,
      electorNamed: (name) => this.electorNamed(name),
      keep: (connection) => this.#keep(connection),
      processEnded: (process) => this.#processEnded(process),
    };
    this.#kit = kit;
    this.hosts = plan.hosts.map((host) => new SimHost(kit, host));
    this.membership = new Membership(this.hosts.flatMap(({ elector }) => elector ?? []));
    this.runners = this.hosts.flatMap(({ runner }) => runner ?? []);
    this.seconds = this.hosts.flatMap(({ second }) => second ?? []);
  }

  start(): void {
    for (const host of this.hosts) host.start();
  }

  /** The electors that belong to the cluster at the moment. */
  get electors(): readonly SimElector[] {
    return this.membership.members;
  }

  electorNamed(name: string): SimElector {
    const found = this.membership.all.find((elector) => elector.name === name);
    if (found === undefined) throw new Error(`no elector is named ${name}`);
    return found;
  }

  /** Adds a host that is not in the plan, and whose runner uses the name of an existing one. */
  addTwin({ goesBy }: SimRunner, rate: number): SimHost | undefined {
    const plan = this.plan.hosts.find(({ runner }) => runner?.name === goesBy);
    if (plan === undefined || this.#twins.some(({ runner }) => runner?.goesBy === goesBy)) {
      return undefined;
    }
    this.#twinsAdded += 1;
    const name = `${plan.name}-${this.#twinsAdded}`;
    const twin = new SimHost(
      this.#kit,
      { ...plan, name, rate, elector: undefined },
      `${goesBy}-${this.#twinsAdded}`,
    );
    this.#twins.push(twin);
    return twin;
  }

  removeTwin(twin: SimHost): void {
    this.#twins = this.#twins.filter((one) => one !== twin);
  }

  /** Whether any runner with this name is alive. */
  runs(name: string): boolean {
    const twins = this.#twins.flatMap(({ runner }) => runner ?? []);
    return [...this.runners, ...this.seconds, ...twins].some(
      ({ goesBy, alive }) => goesBy === name && alive,
    );
  }

  /** Whether any runner with this name really has something promoted. */
  promotes(
    name: string,
    runners: readonly SimRunner[] = [...this.runners, ...this.seconds],
  ): boolean {
    const twins = this.#twins.flatMap(({ runner }) => runner ?? []);
    return [...runners, ...twins].some((one) => one.goesBy === name && one.scripts.promoted);
  }

  /** Streams that at least one end still considers open. */
  get connections(): readonly AnyConnection[] {
    return this.#connections.filter(({ over }) => !over);
  }

  #keep(connection: AnyConnection): void {
    if (this.#connections.length > CONNECTIONS_KEPT) {
      this.#connections = this.#connections.filter(({ over }) => !over);
    }
    this.#connections.push(connection);
  }

  #processEnded(process: SimProcess): void {
    for (const connection of this.#connections) connection.processEnded(process);
  }

  /** The host of a daemon; undefined if the host is not in the plan. */
  hostOf(daemon: SimElector | SimRunner): SimHost | undefined {
    return this.hosts.find((host) => host === daemon.host);
  }

  get leaders(): readonly SimElector[] {
    return this.electors.filter(({ alive, leading }) => alive && leading);
  }

  /** The runner that really has something promoted. A halted one has that too, but serves nobody. */
  get master(): SimRunner | undefined {
    return this.runners.find(({ scripts, host }) => scripts.promoted && !host.scripts.isOn);
  }
}

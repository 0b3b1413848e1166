// All database servers of a simulated cluster, with the network between them. Clients write to every primary.
import type { CommitPolicy } from '@koi/lib/protocol/in-sync-set';
import type { Network } from '../network/network.ts';
import type { Plan } from '../plan/plan.ts';
import type { PromiseName } from '../simulation/promises.ts';
import { Random } from '../simulation/random.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { ConfirmedCommits } from './confirmed-commits.ts';
import { RECORD_BYTES, RecordTree } from './record-tree.ts';
import { SimDatabase } from './sim-database.ts';
import { MysqlServer } from './sim-mysql-server.ts';
import { type ServerHost, type Servers, SimServer } from './sim-server.ts';

/** How often each server does something, in milliseconds on average. */
const EVERY = 40;

/** A standby's connection hangs now and then, though its host is fine: as behind a slow disk or a long query. */
const HANGS_SHARE = 0.0015;
const HANGS = 8_000;

/** How often the list of read replicas changes on each host, in storms with such changes. */
const EDITS_EVERY = 20_000;

/** After so many statuses the agent has seen what an administrator did: the first may have started before. */
const STATUSES_TO_NOTICE = 2;

export class ServerCluster implements Servers {
  readonly sim: Simulation;
  readonly tree: RecordTree;
  /** Shorter times of the protocol go with quicker databases. */
  readonly scale: number;
  isCalm: boolean;
  /** How many commits were confirmed, and how many servers were promoted. */
  commits = 0;
  promotions = 0;
  /** How many suspended primaries have continued. */
  resumptions = 0;
  readonly #network: Network;
  readonly #random: Random;
  readonly #policy: CommitPolicy;
  readonly #firstHost: string;
  readonly #isMysql: boolean;
  readonly #replicas: Plan['replicas'];
  readonly #confirmed: ConfirmedCommits;
  readonly #databases = new Map<string, SimDatabase>();
  readonly #hangsUntil = new Map<string, number>();
  /** The records that have changed the password of koi's account, oldest first. */
  readonly #passwords: { readonly record: number; readonly password: number }[] = [];
  /** For servers whose commits an administrator has stopped from waiting: the status that puts this right. */
  readonly #tampered = new Map<SimServer, number>();
  #clientsPauseUntil = 0;
  #identities = 0;

  constructor(plan: Plan, policy: CommitPolicy, sim: Simulation, network: Network) {
    this.sim = sim;
    this.#network = network;
    this.#random = new Random(plan.seed, 'servers');
    this.#policy = policy;
    this.#isMysql = plan.isMysql === true;
    this.#replicas = plan.replicas;
    this.tree = new RecordTree(this.#isMysql ? 1n : RECORD_BYTES);
    this.#confirmed = new ConfirmedCommits(sim, this.tree);
    this.scale = plan.fast ? 0.25 : 1;
    // Single failures are measured, so no standby hangs at the same time.
    this.isCalm = plan.gentle || plan.lone === true || plan.hasTrials === true;
    const runners = plan.hosts.flatMap(({ runner }) => runner ?? []);
    const first = runners.filter(
      ({ name, mode }) => mode === 'active' && !plan.replicas?.hosts.includes(name),
    );
    this.#firstHost = first.sort((a, b) => b.priority - a.priority)[0]?.name ?? '';
  }

  get now(): number {
    return this.sim.now / this.scale;
  }

  after(delay: number, run: () => void): () => void {
    return this.sim.after(delay * this.scale, run);
  }

  say({ name }: SimServer, text: string): void {
    this.sim.say(name, `its database ${text}`);
  }

  log({ name }: SimServer, text: string): void {
    this.sim.say(`agent of ${name}`, text);
  }

  violate(promise: PromiseName, text: string): void {
    this.sim.violate(promise, text);
  }

  add(name: string, host: ServerHost, random: Random): SimDatabase {
    const server = new (this.#isMysql ? MysqlServer : SimServer)(this, name, host, random);
    // A second runner of that name has an empty disk, and never gets data: see `reach`.
    const isSecond = this.#databases.has(name);
    const firstHost = isSecond ? '' : this.#firstHost;
    const settings = { host: name, firstHost, commits: this.#policy, ...this.#plannedFor(name) };
    const database = new SimDatabase(server, this, settings, random);
    if (isSecond) return database;
    this.#databases.set(name, database);
    this.#live(server);
    if (this.#replicas?.areChanged) this.#changeReplicas(database);
    return database;
  }

  #plannedFor(name: string) {
    const { hosts = [], delay = 0 } = this.#replicas ?? {};
    return { readReplicas: hosts, delay: hosts.includes(name) ? delay : 0 };
  }

  /** An administrator edits the file of one host, so the files differ, and may name any host or none. */
  #changeReplicas(database: SimDatabase): void {
    this.after(this.#random.exponential(EDITS_EVERY), () => {
      if (this.isCalm) return;
      const { settings } = database;
      const named = this.#random.oneOf(settings.host, this.#random.pick(this.all)?.name, undefined);
      Object.assign(settings, this.#plannedFor(settings.host));
      if (this.#random.chance(0.5)) settings.readReplicas = named === undefined ? [] : [named];
      this.say(database.server, `has the read replicas [${settings.readReplicas.join(', ')}]`);
      this.#changeReplicas(database);
    });
  }

  /** The administrator accepts the loss of the commits that none of these hosts has (D7, D11). */
  acceptLoss(names: readonly string[]): void {
    const kept = this.all.filter(({ name }) => names.includes(name));
    this.#confirmed.giveUpAfter(...kept.map(({ usable }) => usable));
  }

  #live(server: SimServer): void {
    this.after(this.#random.exponential(EVERY), () => {
      this.#confirmed.setBack.look(server.name, server.data.last);
      if (server.state !== 'stopped' && !server.isHalted) server.work();
      this.#live(server);
    });
  }

  named(name: string | undefined): SimDatabase | undefined {
    return name === undefined ? undefined : this.#databases.get(name);
  }

  get all(): readonly SimServer[] {
    return [...this.#databases.values()].map(({ server }) => server);
  }

  /** The server that koi has made the primary. */
  get primary(): SimServer | undefined {
    return this.all.find(({ state, isPromotedByHand }) => state === 'primary' && !isPromotedByHand);
  }

  /** The servers that receive records. */
  get standbys(): readonly SimServer[] {
    return this.all.filter(({ link }) => link !== undefined);
  }

  /** Whether a host may lose its data without a loss for the cluster: it is a standby, and all others have theirs. */
  canSpare(server: SimServer): boolean {
    const isWhole = ({ mark, isChangedByHand, state }: SimServer) =>
      mark.state === 'good' && !isChangedByHand && state !== 'promoting';
    const isIntact = this.#confirmed.setBack.isEmpty && this.all.every(isWhole);
    return isIntact && this.primary !== undefined && server.link !== undefined;
  }

  reach(from: SimServer, name: string | undefined): SimServer | undefined {
    const server = this.named(name)?.server;
    if (server === undefined || server.state === 'stopped' || server === from) return undefined;
    if (server.isHalted) return undefined;
    // The protocol assumes that only one host of each name has the data.
    if (this.named(from.name)?.server !== from) return undefined;
    const isCut =
      this.#network.stops(from.host, server.host) || this.#network.stops(server.host, from.host);
    return isCut ? undefined : server;
  }

  travel(from: SimServer, to: SimServer, arrive: () => void): void {
    if (from.isHalted || this.#network.stops(from.host, to.host)) return;
    const delay = this.#network.delay(from.host, to.host);
    this.sim.after(delay, () => to.machine.servers.whenOver(() => to.freezer.whenOver(arrive)));
  }

  /** Lets the connection of a runner's server hang for so many simulated milliseconds. */
  hang(name: string, lasts: number): void {
    this.#hangsUntil.set(name, this.sim.now + lasts);
  }

  hangs({ name }: SimServer): boolean {
    if (this.sim.now < (this.#hangsUntil.get(name) ?? 0)) return true;
    if (this.isCalm || !this.#random.chance(HANGS_SHARE)) return false;
    this.hang(name, this.#random.between(0, HANGS) * this.scale);
    return true;
  }

  get isAnyHanging(): boolean {
    return [...this.#hangsUntil.values()].some((until) => this.sim.now < until);
  }

  /** The faults are over. */
  behave(): void {
    this.isCalm = true;
    this.#hangsUntil.clear();
    for (const { settings } of this.#databases.values())
      Object.assign(settings, this.#plannedFor(settings.host));
  }

  get areClientsPaused(): boolean {
    return this.sim.now < this.#clientsPauseUntil;
  }

  pauseClients(until: number): void {
    this.#clientsPauseUntil = until;
  }

  /** Two databases never have the same one. */
  newIdentity(): string {
    this.#identities += 1;
    return `${this.#identities}`;
  }

  passwordAt(end: number): number {
    return this.#passwords.findLast(({ record }) => this.tree.has(end, record))?.password ?? 0;
  }

  setPassword(record: number, password: number): void {
    this.#passwords.push({ record, password });
  }

  /** A server that is down loses its last records. */
  setBack(server: SimServer, lacks: number, isForgotten: () => boolean): void {
    const { last } = server.data;
    this.#confirmed.setBack.add(server.name, last, isForgotten);
    server.data.last = this.tree.at(last, Math.max(1, this.tree.depthOf(last) - lacks));
    this.say(server, `is set back to ${this.tree.describe(server.data.last)}`);
  }

  /** Commits wait for nobody any more. */
  resetSettings(server: SimServer): void {
    this.#tamper(server);
    server.resetSettings();
  }

  /** A foreign client of the replication takes the name of a standby. */
  connectImpostor(primary: SimServer, name: string): void {
    this.#tamper(primary);
    primary.impostor = name;
  }

  /**
   * An administrator has made a primary confirm commits that its standbys lack. Nothing protects these until the agent
   * has seen that, and the server has read the correction.
   */
  #tamper(server: SimServer): void {
    this.#tampered.set(server, (this.named(server.name)?.agent.statuses ?? 0) + STATUSES_TO_NOTICE);
  }

  confirmed(server: SimServer, record: number): void {
    this.commits += 1;
    const noticedBy = this.#tampered.get(server) ?? 0;
    const isNoticed = (this.named(server.name)?.agent.statuses ?? 0) >= noticedBy;
    if (isNoticed && server.configuration.settled !== undefined) this.#tampered.delete(server);
    if (this.#policy !== 'off' && !this.#tampered.has(server)) this.#confirmed.add(server, record);
  }

  resumed(server: SimServer): void {
    this.resumptions += 1;
    this.say(server, 'continues');
    this.#confirmed.check(server, server.memory);
  }

  promoted(server: SimServer): void {
    this.promotions += 1;
    this.#tampered.delete(server);
    this.say(server, `takes writes after ${this.tree.describe(server.memory)}`);
    this.#confirmed.check(server, server.memory);
  }
}

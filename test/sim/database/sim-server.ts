// Simulates a database server that replicates as PostgreSQL does. Records are written, sent, synced and replayed, each
// at its time, and a crash loses those that were not synced. Only the agent knows koi's rules.

import type { Mark } from '../../../services/agent/src/core/facts/mark.ts';
import { PausableTimers } from '../simulation/pausable-timers.ts';
import type { PromiseName } from '../simulation/promises.ts';
import type { Random } from '../simulation/random.ts';
import type { RecordTree } from './record-tree.ts';
import { ReplicationLink } from './replication-link.ts';
import { NOBODY, ServerConfiguration } from './server-configuration.ts';
import type { HostTroubles, ProcessTroubles } from './server-troubles.ts';

/** What a server needs of the others. Its times are those at default protocol times: fast times run them quicker. */
export interface Servers {
  readonly tree: RecordTree;
  readonly now: number;
  /** How many simulated milliseconds one of these takes. */
  readonly scale: number;
  /** No connection hangs and no server is busy by chance. */
  readonly isCalm: boolean;
  readonly areClientsPaused: boolean;
  say(server: SimServer, text: string): void;
  /** A line of its agent for the trace, which stories leave out. It starts with the name of a rule. */
  log(server: SimServer, text: string): void;
  violate(promise: PromiseName, text: string): void;
  after(delay: number, run: () => void): () => void;
  /** The running server of a runner, if a connection to it can be made. */
  reach(from: SimServer, name: string | undefined): SimServer | undefined;
  /** Delivers something later, unless the way is cut. */
  travel(from: SimServer, to: SimServer, arrive: () => void): void;
  /** Whether the connection of a standby carries no records at present. */
  hangs(standby: SimServer): boolean;
  newIdentity(): string;
  /** The password of koi's account in data that end with this record. */
  passwordAt(record: number): number;
  setPassword(record: number, password: number): void;
  confirmed(server: SimServer, record: number): void;
  promoted(server: SimServer): void;
  resumed(server: SimServer): void;
}

/** The host of a server. It may be halted, and its server may then wake before its scripts. */
export interface ServerHost {
  readonly name: string;
  readonly scripts: PausableTimers;
  readonly servers: PausableTimers;
}

/** What outlives a crash. */
export interface DataDirectory {
  /** Undefined: the directory is empty. */
  identity: string | undefined;
  last: number;
  /** So many records are no longer in its log. */
  logStart: number;
  wereWritable: boolean;
  isShutDownInOrder: boolean;
  /** After a rewind: the server answers only when it has replayed this record. */
  consistentAt: number | undefined;
  /** No checkpoint has followed its last promotion yet. */
  isPromotionUnfinished: boolean;
  /** A rewind has replaced only some of the files. */
  isMixed: boolean;
  /** No user has created a database, as in the data that come with a package. */
  isUnused: boolean;
}

const EMPTY_DIRECTORY: Readonly<DataDirectory> = {
  identity: undefined,
  last: 0,
  logStart: 0,
  wereWritable: false,
  isShutDownInOrder: false,
  consistentAt: undefined,
  isPromotionUnfinished: false,
  isMixed: false,
  isUnused: false,
};

/** How long a server takes until it answers, and for a promotion. */
const STARTS = 400;
const PROMOTES = 60;

/** The share of slow promotions in a storm, how long they take at most, and how long one takes in a story. */
const SLOW_SHARE = 0.2;
const PROMOTES_SLOWLY = 600;
const PROMOTES_IN_STORY = 2_000;

/** How long after a promotion its first checkpoint ends. */
const CHECKPOINTS_AFTER = 200;

/** How many records a server replays again after its start, and how many at a time. */
const REPLAYS_AGAIN = 20;
const REPLAYS_AT_ONCE = 8;

/** How many records a server keeps for its standbys. */
const KEEPS = 500;

export class SimServer {
  readonly name: string;
  readonly host: string;
  readonly machine: ServerHost;
  readonly configuration: ServerConfiguration;
  /** Its own timers, which also stand still while its cgroup is frozen. */
  readonly freezer: PausableTimers;
  data: DataDirectory = { ...EMPTY_DIRECTORY };
  /** The agent's file next to the data. */
  mark: Mark = { state: 'none' };
  /** The agent's notes under /run. */
  isStartedByKoi = false;
  /** Counts its starts, and so identifies its process (D15). */
  starts = 0;
  isConfigured = false;
  readonly troubles: HostTroubles = {};
  symptoms: ProcessTroubles = {};
  /** While it uses an archive, it gets the records that its source has removed. */
  archive: 'none' | 'unused' | 'used' = 'none';
  /** The password in this host's file. */
  password = 0;
  state: 'stopped' | 'standby' | 'promoting' | 'primary' = 'stopped';
  /** The agent's note that it has begun to promote this process. */
  hasPromotionBegun = false;
  /** A promotion creates the files of its history long before the server takes writes. */
  nextHistory: { readonly history: number; readonly from: number } | undefined;
  /** Rises when the server stops. */
  life = 0;
  /** The last record that it has received or written, and the last one that it has replayed. */
  memory = 0;
  replayed = 0;
  receivedAt = 0;
  /** The connection by which it receives records, and those by which it sends them. */
  link: ReplicationLink<SimServer> | undefined;
  readonly followers = new Map<string, ReplicationLink<SimServer>>();
  /** A foreign client that confirms every commit at once, under the name of this host. */
  impostor: string | undefined;
  isPromotedByHand = false;
  historyAtStart = 0;
  /** By how much it replays late, and when the records that it holds back have arrived. */
  delay = 0;
  #arrivals: { readonly after: number; readonly at: number }[] = [];
  /** Somebody has paused the replay. */
  isPaused = false;
  /** Set by a story. */
  isReplayStuck = false;
  /** Set by a story: as a standby it opens no session until it has replayed a record of a later history than this. */
  closedIn: number | undefined;
  /** The last record that it has confirmed, or that it had before its promotion. */
  answered = 0;
  /** The epoch in which koi has last called `promote`. */
  epoch = 0;
  protected readonly servers: Servers;
  protected readonly random: Random;
  #answersAt = 0;

  constructor(servers: Servers, name: string, machine: ServerHost, random: Random) {
    this.servers = servers;
    this.name = name;
    this.host = machine.name;
    this.machine = machine;
    this.random = random;
    this.freezer = new PausableTimers(machine.servers);
    this.configuration = new ServerConfiguration(this, random, () => {
      const { needed, hosts } = this.configuration.inForce.synchronousStandbys;
      const whom = needed === 0 ? 'nobody' : `${needed} of ${hosts.join(' ')}`;
      if (this.state === 'primary') servers.say(this, `waits for ${whom}`);
    });
  }

  get isCalm(): boolean {
    return this.servers.isCalm;
  }

  get isHalted(): boolean {
    return this.machine.servers.isOn || this.freezer.isOn;
  }

  /** A timer that stands still with the server. */
  after(delay: number, run: () => void): () => void {
    return this.freezer.after(delay * this.servers.scale, run);
  }

  get answers(): boolean {
    const { closedIn, replayed } = this;
    const isOpen = closedIn === undefined || this.servers.tree.historyOf(replayed) > closedIn;
    return this.isConsistent && isOpen && this.symptoms.silentTo !== 'everybody';
  }

  /** Whether it runs, and has replayed enough to be promoted. */
  get isConsistent(): boolean {
    const isWhole = this.data.consistentAt === undefined;
    return this.state !== 'stopped' && isWhole && this.servers.now >= this.#answersAt;
  }

  /** The last record that it sends to others. */
  get served(): number {
    return this.data.last;
  }

  /** The last record with which it could become the primary. */
  get usable(): number {
    return this.data.last;
  }

  /** Whether its reports can confirm a commit. */
  get isConfirming(): boolean {
    return true;
  }

  get isChangedByHand(): boolean {
    return this.isPromotedByHand;
  }

  /** Whether koi's account can log in from another server. */
  admits(other: SimServer): boolean {
    return other.password === this.servers.passwordAt(this.replayed);
  }

  /** Whether it still has the record that follows so many others. */
  keeps(depth: number): boolean {
    return depth >= Math.max(this.data.logStart, this.servers.tree.depthOf(this.memory) - KEEPS);
  }

  /** Whether it sends its records to a standby that ends with this one. */
  continues(record: number): boolean {
    return this.keeps(this.servers.tree.depthOf(record));
  }

  /** Does a moment's work. */
  work(): void {
    const isDiskHung = this.troubles.disk === 'hung';
    const isIdle = this.servers.areClientsPaused || this.symptoms.silentTo === 'everybody';
    if (this.state === 'primary' && !isIdle && !isDiskHung) this.write();
    if (!isDiskHung && this.random.chance(0.7)) this.sync();
    if (this.state === 'primary') return;
    if (!this.isReplayStuck && !this.isPaused && !this.symptoms.lacksSetting) this.replay();
    const source = this.state === 'standby' ? this.configuration.inForce.source?.host : undefined;
    if (this.link?.isWanted(source) === false) this.disconnect();
    // PostgreSQL connects only when it has replayed all that it has.
    if (!this.isDelaying) this.link ??= this.#connect(source);
    this.link?.exchange(this.random);
  }

  write(): void {
    this.memory += 1;
    this.replayed = this.memory;
  }

  /** The depth up to which the delay lets it replay. It does not apply to data that are not consistent yet. */
  get #dueDepth(): number {
    const held = this.#arrivals.find(({ at }) => this.servers.now < at + this.delay);
    return held === undefined || this.data.consistentAt !== undefined
      ? Number.POSITIVE_INFINITY
      : held.after;
  }

  get isDelaying(): boolean {
    return (
      this.replayed !== this.data.last && this.servers.tree.depthOf(this.replayed) >= this.#dueDepth
    );
  }

  receive(end: number): void {
    const { now, tree } = this.servers;
    this.#arrivals = this.#arrivals.filter(({ at }) => now < at + this.delay);
    if (this.delay > 0) this.#arrivals.push({ after: tree.depthOf(this.memory), at: now });
    if (end !== this.memory) this.receivedAt = now;
    this.memory = end;
  }

  sync(): void {
    this.data.last = this.memory;
    this.confirm();
  }

  protected replay(): void {
    const { data } = this;
    const { tree } = this.servers;
    const depth = tree.depthOf(this.replayed);
    this.replayed = tree.at(
      data.last,
      Math.max(depth, Math.min(depth + REPLAYS_AT_ONCE, this.#dueDepth)),
    );
    if (data.consistentAt !== undefined && tree.has(this.replayed, data.consistentAt)) {
      data.consistentAt = undefined;
    }
  }

  #connect(source: string | undefined): ReplicationLink<SimServer> | undefined {
    const sender = this.servers.reach(this, source);
    if (sender === undefined || !sender.answers || !sender.admits(this)) return undefined;
    if (this.archive !== 'used' && !sender.continues(this.memory)) return undefined;
    const link = new ReplicationLink<SimServer>(this.servers, sender, this);
    sender.followers.set(this.name, link);
    return link;
  }

  protected disconnect(): void {
    this.link?.close();
    this.link = undefined;
  }

  /** Confirms the commits that enough standbys have on disk. */
  confirm(): void {
    if (this.state !== 'primary' || this.isPromotedByHand) return;
    const { tree } = this.servers;
    const { needed, hosts } = this.configuration.inForce.synchronousStandbys;
    const own = tree.depthOf(this.data.last);
    const depths = hosts.flatMap((host) => {
      const link = this.followers.get(host);
      return [...(link?.confirms ? [link.flushed] : []), ...(host === this.impostor ? [own] : [])];
    });
    const depth = needed === 0 ? own : (depths.sort((a, b) => b - a)[needed - 1] ?? 0);
    if (Math.min(depth, own) <= tree.depthOf(this.answered)) return;
    this.answered = tree.at(this.data.last, depth);
    this.servers.confirmed(this, this.answered);
  }

  /** Starts it as a standby. */
  start(): void {
    const { tree, now } = this.servers;
    const { last } = this.data;
    this.state = 'standby';
    this.historyAtStart = tree.historyOf(last);
    this.data = { ...this.data, wereWritable: false, isShutDownInOrder: false };
    this.memory = last;
    this.receivedAt = now;
    this.isPaused = false;
    this.replayed = tree.at(
      last,
      Math.max(1, tree.depthOf(last) - this.random.whole(0, REPLAYS_AGAIN)),
    );
    this.#answersAt = now + this.random.between(0, STARTS);
    this.starts += 1;
    this.configuration.load();
  }

  /** Begins a promotion, which continues without its caller. */
  promote(history: number, isByHand = false): void {
    const { life } = this;
    this.state = 'promoting';
    this.disconnect();
    const takes = this.#promotionTime();
    if (!isByHand) this.nextHistory = { history, from: this.servers.now + takes / 4 };
    this.after(takes, () => {
      if (this.life !== life) return;
      this.nextHistory = undefined;
      this.state = 'primary';
      this.isPromotedByHand = isByHand;
      this.data.wereWritable = true;
      this.data.isPromotionUnfinished = true;
      this.after(CHECKPOINTS_AFTER, () => {
        if (this.life === life) this.data.isPromotionUnfinished = false;
      });
      this.data.last = this.memory;
      this.#answersAt = 0;
      this.answered = this.memory;
      if (!isByHand) this.servers.promoted(this);
      this.memory = this.servers.tree.branch(this.memory, history);
      this.replayed = this.memory;
      this.sync();
    });
  }

  #promotionTime(): number {
    if (this.symptoms.isSlowToPromote) return PROMOTES_IN_STORY;
    const isSlow = !this.servers.isCalm && this.random.chance(SLOW_SHARE);
    return this.random.between(0, isSlow ? PROMOTES_SLOWLY : PROMOTES);
  }

  /** An administrator promotes it. Its history gets the next number, as that of koi's next primary may. */
  promoteByHand(): void {
    this.promote(this.servers.tree.historyOf(this.memory) + 1, true);
  }

  /** An administrator makes commits wait for nobody. */
  resetSettings(): void {
    this.configuration.wanted.synchronousStandbys = { ...NOBODY };
    this.configuration.reload();
  }

  /** Its data are replaced by those of another server. */
  takeData(data: Partial<DataDirectory>): void {
    this.data = { ...EMPTY_DIRECTORY, ...data };
  }

  /** The host has got a new disk. */
  loseData(): void {
    this.takeData({});
    this.mark = { state: 'none' };
  }

  /** A primary writes a last record, and sends everything to the standbys that take it. */
  shutDown(): void {
    if (this.state === 'primary') {
      this.write();
      this.data.last = this.memory;
      this.data.isShutDownInOrder = true;
      this.data.isPromotionUnfinished = false;
      for (const link of this.followers.values()) link.drain();
    }
    this.kill();
  }

  /** The processes end. The kernel writes what they have written, and closes their connections. */
  kill(): void {
    if (this.state !== 'stopped') this.data.last = this.memory;
    this.disconnect();
    for (const link of this.followers.values()) link.close();
    this.#end();
  }

  /** The host loses its power. */
  crash(): void {
    this.#end();
  }

  #end(): void {
    this.state = 'stopped';
    this.life += 1;
    this.freezer.end();
    this.hasPromotionBegun = false;
    this.nextHistory = undefined;
    this.link = undefined;
    this.followers.clear();
    this.impostor = undefined;
    this.symptoms = {};
    this.configuration.isBusy = false;
    this.isPromotedByHand = false;
  }
}

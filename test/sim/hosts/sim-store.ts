// Simulates a database that replicates. Records are written, sent, received and synced, each at its time. A crash
// loses the records that were not synced, and the next start has to replay the others. The scripts follow rules D1 to
// D8.
import type { CommitPolicy, InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { ScriptEnvironment } from '../../../services/runner/src/core/facts/effect.ts';
import type { ScriptReport } from '../../../services/runner/src/core/facts/input.ts';
import type { Random } from '../simulation/random.ts';
import type { RecordTree } from './record-tree.ts';

/** What a store needs of the others. */
export interface Stores {
  readonly tree: RecordTree;
  readonly scale: number;
  readonly now: number;
  /** No connection hangs any more. */
  isCalm: boolean;
  say(store: SimStore, text: string): void;
  after(delay: number, run: () => void): void;
  reach(from: SimStore, name: string | undefined): SimStore | undefined;
  sendAll(primary: SimStore): void;
  confirmed(store: SimStore, record: number): void;
  lastConfirmed(store: SimStore): number;
  promoted(store: SimStore): void;
}

/** Commits wait for a majority of each of these. */
interface Confirmers {
  readonly number: number;
  readonly sets: readonly (readonly string[])[];
}

const NOBODY: Confirmers = { number: 0, sets: [] };

/** A set without hosts has no majority, so no commit is confirmed. */
const UNKNOWN: Confirmers = { number: 0, sets: [[]] };

/** How long a new configuration takes to come into force, and how long if the server is busy. */
const ENFORCED_WITHIN = 60;
const BUSY = 3_000;
const BUSY_SHARE = 0.3;

/** How long a server replays after its start. */
const REPLAYS = 400;

/** How long a copy of the whole database takes. */
const COPIES = 1_500;

/** A replica that has reported nothing for so long does not keep up. */
const HEARD_WITHIN = 400;

/** How many records a standby may lack and still keep up: a failover replays no more. */
const LAG_MAX = 20;

export class SimStore {
  readonly name: string;
  readonly host: string;
  readonly #cluster: Stores;
  readonly #random: Random;
  /** The last record that it has received or written, and the last one that outlives a crash. */
  memory = 0;
  disk = 0;
  /** The runner whose store it follows; undefined: none. */
  follows: string | undefined;
  /** The epoch of which it is the primary; 0: it is none. */
  epoch = 0;
  up = false;
  /** Asks for a status, which puts a new set in force and says which replicas keep up. */
  askStatus: () => void = () => {};
  /** Its data are those of this cluster, and complete. */
  isGood = true;
  #copyEndsAt: number | undefined;
  #replayedAt = 0;
  #lastEpoch = 0;
  #wanted = NOBODY;
  #inForce = NOBODY;
  /** The last record that was confirmed when the present set came into force. */
  #before = 0;
  /** By replica: how far it has synced, and when it reported that. */
  readonly #heard = new Map<string, { readonly record: number; readonly at: number }>();
  #waiting: number[] = [];

  constructor(cluster: Stores, name: string, host: string, random: Random) {
    this.#cluster = cluster;
    this.name = name;
    this.host = host;
    this.#random = random;
  }

  /** A client commits something. */
  write(): void {
    this.memory = this.#cluster.tree.add(this.memory, this.epoch);
    this.#waiting.push(this.memory);
  }

  sync(): void {
    this.disk = this.memory;
    this.#confirm();
  }

  /** Records of the primary that it follows arrive, up to this one. */
  receive(primary: SimStore, end: number): void {
    const { tree } = this.#cluster;
    if (!this.up || !this.isGood || this.follows !== primary.name) return;
    if (tree.has(end, this.memory)) this.memory = end;
  }

  /** A replica has synced so much. */
  hear(replica: string, record: number): void {
    if (this.epoch === 0 || !this.#cluster.tree.has(this.memory, record)) return;
    this.#heard.set(replica, { record, at: this.#cluster.now });
    this.#confirm();
  }

  #confirm(): void {
    const { tree } = this.#cluster;
    for (;;) {
      const [next] = this.#waiting;
      if (next === undefined || tree.depthOf(next) > tree.depthOf(this.disk)) return;
      if (!this.#inForce.sets.every((set) => this.#isOnMajority(next, set))) return;
      this.#waiting.shift();
      this.#cluster.confirmed(this, next);
    }
  }

  #isOnMajority(record: number, set: readonly string[]): boolean {
    const { tree } = this.#cluster;
    const has = (name: string) => {
      const end = name === this.name ? this.disk : this.#heard.get(name)?.record;
      return end !== undefined && tree.depthOf(end) >= tree.depthOf(record);
    };
    return set.filter(has).length > set.length / 2;
  }

  /** Whether it could be promoted now. */
  get isReady(): boolean {
    return this.isGood && this.#cluster.now >= this.#replayedAt;
  }

  /** What its status reports, and does. */
  status(environment: ScriptEnvironment, commits: CommitPolicy): ScriptReport {
    if (!this.up) return {};
    const { tree } = this.#cluster;
    const durable = tree.positionOf(this.disk);
    if (this.epoch !== 0) {
      this.#adopt(environment.inSync);
      return this.#report({ commits, replicas: this.#replicas(), inForce: this.#proved, durable });
    }
    if (!this.isGood) {
      this.#copy(environment);
      return environment.seal === true ? { replication: { position: '0' } } : {};
    }
    // Until it has replayed the records on its disk, it does not know how many there are.
    if (this.#cluster.now < this.#replayedAt) return {};
    if (environment.seal === true) {
      this.follows = undefined;
      this.sync();
      return this.#report({ position: tree.positionOf(this.disk) });
    }
    const follows = this.follow(environment.master);
    return this.#report(follows ? { durable: tree.positionOf(this.disk) } : {});
  }

  #report(replication: NonNullable<ScriptReport['replication']>): ScriptReport {
    return { data: this.#cluster.tree.positionOf(this.disk), replication };
  }

  #replicas(): readonly string[] {
    const { now, tree, scale } = this.#cluster;
    return [...this.#heard].flatMap(([name, { at, record }]) => {
      const lag = tree.depthOf(this.disk) - tree.depthOf(record);
      return now < at + HEARD_WITHIN * scale && lag <= LAG_MAX ? name : [];
    });
  }

  /** The number of the set in force, if a majority of its hosts has all earlier confirmed records; else 0. */
  get #proved(): number {
    const last = this.#inForce.sets.at(-1) ?? [];
    if (this.#inForce !== this.#wanted || !this.#isOnMajority(this.#before, last)) return 0;
    return this.#inForce.number;
  }

  /** Follows the master, without the records that it does not have. */
  follow(master: string | undefined): boolean {
    const { tree } = this.#cluster;
    if (!this.up || !this.isReady || this.epoch !== 0) return false;
    const primary = this.#primary(master);
    if (primary === undefined) return false;
    if (!tree.has(primary.disk, this.memory)) {
      this.memory = tree.common(primary.disk, this.memory);
      this.disk = tree.common(primary.disk, this.disk);
    }
    this.follows = primary.name;
    return true;
  }

  #primary(master: string | undefined): SimStore | undefined {
    const store = this.#cluster.reach(this, master);
    return store === undefined || store.epoch === 0 ? undefined : store;
  }

  /** D8: from the current primary, and complete before it counts. */
  #copy({ master, seal }: ScriptEnvironment): void {
    const { now, scale } = this.#cluster;
    const primary = seal === true ? undefined : this.#primary(master);
    if (primary === undefined) this.#copyEndsAt = undefined;
    else if (this.#copyEndsAt === undefined) {
      this.#copyEndsAt = now + this.#random.between(0, COPIES) * scale;
    } else if (now >= this.#copyEndsAt) {
      this.memory = primary.disk;
      this.disk = primary.disk;
      this.isGood = true;
      this.follows = primary.name;
    }
  }

  #adopt(set: InSyncSet | undefined): void {
    if (set === undefined || set.number === this.#wanted.number) return;
    const wanted = confirmersOf(set);
    this.#wanted = wanted;
    const busy = this.#random.chance(BUSY_SHARE) ? this.#random.between(0, BUSY) : 0;
    const delay = this.#random.between(0, ENFORCED_WITHIN) * this.#cluster.scale + busy;
    const { epoch } = this;
    this.#cluster.after(delay, () => {
      if (this.epoch !== epoch || this.#wanted !== wanted) return;
      this.#inForce = wanted;
      this.#cluster.say(this, `waits for ${wanted.sets.map((one) => one.join(' ')).join(', ')}`);
      this.#before = this.#cluster.lastConfirmed(this);
      this.#confirm();
    });
  }

  /** Makes it the primary. Why it cannot be; undefined: it is. */
  promote({ epoch, inSync }: ScriptEnvironment): string | undefined {
    const { tree } = this.#cluster;
    if (!this.up || !this.isReady) return 'it is not ready';
    if (this.epoch === epoch) return undefined;
    if (this.#lastEpoch === epoch) return 'that epoch has had its history';
    this.follows = undefined;
    this.sync();
    const needed = inSync?.needed && tree.at(inSync.needed.data);
    if (needed !== undefined && !tree.has(this.disk, needed)) {
      const source = this.#cluster.reach(this, inSync?.needed?.host);
      if (source === undefined || !tree.has(source.disk, needed)) return 'it lacks commits';
      this.memory = needed;
      this.disk = needed;
    }
    this.epoch = epoch;
    this.#lastEpoch = epoch;
    this.#heard.clear();
    this.#waiting = [];
    // D1: it confirms no commit before there is a set, and that is in force.
    this.#inForce = inSync === undefined ? UNKNOWN : confirmersOf(inSync);
    this.#wanted = this.#inForce;
    this.#before = this.disk;
    this.#cluster.promoted(this);
    return undefined;
  }

  /** The faults are over. */
  behave(): void {
    this.#cluster.isCalm = true;
  }

  start(): void {
    if (this.up) return;
    this.up = true;
    const { now, scale } = this.#cluster;
    this.#replayedAt = now + this.#random.between(0, REPLAYS) * scale;
  }

  /** Ends as primary. In order: its replicas first get all records, and it reports the position of the last one. */
  demote(isInOrder: boolean): ScriptReport {
    const wasPrimary = this.epoch !== 0;
    if (isInOrder && wasPrimary) {
      this.sync();
      this.#cluster.sendAll(this);
    }
    this.stop();
    this.up = true;
    if (!isInOrder || !wasPrimary) return {};
    return { replication: { position: this.#cluster.tree.positionOf(this.disk) } };
  }

  /** The server is gone; what the kernel has to write is written. */
  stop(): void {
    this.epoch = 0;
    this.up = false;
    this.follows = undefined;
    this.#copyEndsAt = undefined;
    this.#waiting = [];
    this.#inForce = NOBODY;
    this.#wanted = NOBODY;
  }

  /** The host loses its power. */
  crash(): void {
    this.stop();
    this.memory = this.disk;
  }

  /** The host has got a new disk. */
  loseData(): void {
    this.isGood = false;
    this.memory = 0;
    this.disk = 0;
  }
}

function confirmersOf({ number, commits, members, next }: InSyncSet): Confirmers {
  const sets = commits === 'off' ? [] : [members, next].filter((one) => one.length > 0);
  return { number, sets };
}

// All stores of a simulated cluster. Clients write to every primary, records go to the stores that follow it, and
// every later primary must have what was confirmed (I10).
import type { Network } from '../network/network.ts';
import type { Random } from '../simulation/random.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { RecordTree } from './record-tree.ts';
import { SetBackDisks } from './set-back-disks.ts';
import { SimStore, type Stores } from './sim-store.ts';

/** How often something happens to each store, in milliseconds on average. */
const EVERY = 25;

/** How often a primary asks for a status when it writes, if its service is told of new masters. */
const STATUS_SHARE = 0.08;

/** How many records a standby receives at once. */
const BATCH_MAX = 4;

/** A standby's connection hangs now and then, though its host is fine: as behind a slow disk or a long query. */
const HANGS_SHARE = 0.001;
const HANGS = 5_000;

export class StoreCluster implements Stores {
  readonly tree = new RecordTree();
  readonly #setBack = new SetBackDisks(this.tree);
  #clientsPauseUntil = 0;
  /** Shorter times of the protocol go with quicker databases. */
  readonly scale: number;
  readonly #sim: Simulation;
  readonly #network: Network;
  readonly #random: Random;
  readonly #stores = new Map<string, SimStore>();
  readonly #hangsUntil = new Map<SimStore, number>();
  /** The last confirmed record of each history that any primary had. */
  #confirmed: number[] = [];
  isCalm: boolean;
  /** How many commits were confirmed. */
  commits = 0;
  /** Commits may be lost if none waits for a replica. */
  readonly #isSafe: boolean;
  /** Whether services are told of each new master, and so need few statuses. */
  readonly #isTold: boolean;

  constructor(
    { sim, network, random }: { sim: Simulation; network: Network; random: Random },
    {
      scale,
      isSafe,
      isCalm,
      isTold,
    }: {
      readonly scale: number;
      readonly isSafe: boolean;
      readonly isCalm: boolean;
      readonly isTold: boolean;
    },
  ) {
    this.#sim = sim;
    this.#network = network;
    this.#random = random;
    this.scale = scale;
    this.#isSafe = isSafe;
    this.#isTold = isTold;
    this.isCalm = isCalm;
  }

  get now(): number {
    return this.#sim.now;
  }

  say({ name }: SimStore, text: string): void {
    this.#sim.say(name, `its database ${text}`);
  }

  after(delay: number, run: () => void): void {
    this.#sim.after(delay, run);
  }

  add(name: string, host: string, random: Random): SimStore {
    const store = new SimStore(this, name, host, random);
    // A second runner of that name has a disk of its own, with other data, and never gets a copy: see `reach`.
    store.isGood = !this.#stores.has(name);
    if (store.isGood) {
      this.#stores.set(name, store);
      this.#live(store);
    }
    return store;
  }

  #live(store: SimStore): void {
    this.#sim.after(this.#random.exponential(EVERY * this.scale), () => {
      this.#setBack.look(store.name, store.disk);
      if (store.up) this.#happen(store);
      this.#live(store);
    });
  }

  #happen(store: SimStore): void {
    if (store.epoch !== 0) {
      if (this.now >= this.#clientsPauseUntil) store.write();
      if (this.#isTold && this.#random.chance(STATUS_SHARE)) store.askStatus();
      if (this.#random.chance(0.7)) store.sync();
      for (const other of this.#stores.values()) {
        if (other.follows === store.name && !this.#hangs(other)) this.#send(store, other);
      }
      return;
    }
    if (this.#random.chance(0.7)) store.sync();
    const primary = this.#find(store.follows);
    if (primary === undefined || this.#hangs(store)) return;
    const { disk } = store;
    this.#travel(store, primary, () => primary.hear(store.name, disk));
  }

  /** Whether any store follows a primary. */
  get isFollowed(): boolean {
    return [...this.#stores.values()].some(({ follows }) => follows !== undefined);
  }

  /** Any store that follows a primary; undefined: none does. */
  get standby(): string | undefined {
    const following = [...this.#stores.values()].filter(({ follows }) => follows !== undefined);
    return this.#random.pick(following)?.name;
  }

  /** Lets the connection of a runner's store hang for so long. */
  hang(name: string, lasts: number): void {
    const store = this.#find(name);
    if (store !== undefined) this.#hangsUntil.set(store, this.now + lasts);
  }

  #hangs(standby: SimStore): boolean {
    const until = this.#hangsUntil.get(standby) ?? 0;
    if (this.now < until) return true;
    if (this.isCalm || !this.#random.chance(HANGS_SHARE)) return false;
    this.#hangsUntil.set(standby, this.now + this.#random.between(0, HANGS));
    return true;
  }

  #send(primary: SimStore, other: SimStore): void {
    const { disk, epoch } = primary;
    const end = this.tree.after(other.memory, disk, this.#random.whole(1, BATCH_MAX));
    this.#travel(primary, other, () => {
      if (primary.epoch === epoch || primary.epoch === 0) other.receive(primary, end);
    });
  }

  /** What a cut holds up is sent again by a later event. */
  #travel(from: SimStore, to: SimStore, arrive: () => void): void {
    if (this.#network.stops(from.host, to.host)) return;
    this.#sim.after(this.#network.delay(from.host, to.host), arrive);
  }

  #find(name: string | undefined): SimStore | undefined {
    return name === undefined ? undefined : this.#stores.get(name);
  }

  /** The store of a runner, if a connection to it can be made; undefined: it cannot. */
  reach(from: SimStore, name: string | undefined): SimStore | undefined {
    const store = this.#find(name);
    if (store === undefined || !store.up || store === from) return undefined;
    // The protocol assumes that only one host of each name has the data.
    if (this.#find(from.name) !== from) return undefined;
    const isCut =
      this.#network.stops(from.host, store.host) || this.#network.stops(store.host, from.host);
    return isCut ? undefined : store;
  }

  /** A primary shuts down in order: the stores that follow it get everything first, unless they hang. */
  sendAll(primary: SimStore): void {
    for (const store of this.#stores.values()) {
      if (store.follows !== primary.name || this.reach(primary, store.name) === undefined) continue;
      if (this.#hangs(store)) continue;
      store.receive(primary, primary.disk);
      store.sync();
    }
  }

  /**
   * A disk that may be replaced without a loss: that of a standby, while it follows the primary, and all others have
   * their data.
   */
  get replaceable(): SimStore | undefined {
    const stores = [...this.#stores.values()];
    const hasPrimary = stores.some(({ epoch }) => epoch !== 0);
    if (!hasPrimary || stores.some(({ isGood }) => !isGood)) return undefined;
    const picked = this.#random.pick(stores.filter(({ epoch }) => epoch === 0));
    return picked !== undefined && this.isReplaceable(picked) ? picked : undefined;
  }

  isReplaceable({ follows }: SimStore): boolean {
    const stores = [...this.#stores.values()];
    const hasPrimary = stores.some(({ epoch }) => epoch !== 0);
    const isWhole = this.#setBack.isEmpty && stores.every(({ isGood }) => isGood);
    return hasPrimary && isWhole && follows !== undefined;
  }

  pauseClients(until: number): void {
    this.#clientsPauseUntil = until;
  }

  /** A store that is down loses its last records. */
  setBack(store: SimStore, lacks: number, isForgotten: () => boolean): void {
    this.#setBack.add(store.name, store.disk, isForgotten);
    store.disk = this.tree.after(0, store.disk, Math.max(0, this.tree.depthOf(store.disk) - lacks));
    store.memory = store.disk;
    this.say(store, `is set back to ${this.tree.positionOf(store.disk)}`);
  }

  named(name: string): SimStore | undefined {
    return this.#stores.get(name);
  }

  confirmed(store: SimStore, record: number): void {
    this.commits += 1;
    const { tree } = this;
    this.#confirmed = [...this.#confirmed.filter((one) => !tree.has(record, one)), record];
    if (!tree.has(store.memory, record)) throw new Error('a store confirms what it does not have');
  }

  lastConfirmed(store: SimStore): number {
    return this.#confirmed.find((record) => this.tree.has(store.memory, record)) ?? 0;
  }

  /** I10: a store that takes writes has everything that was ever confirmed. */
  promoted(store: SimStore): void {
    const lost = this.#confirmed.find((record) => !this.tree.has(store.disk, record));
    const text = `takes writes in epoch ${store.epoch}, after ${this.tree.positionOf(store.disk)}`;
    this.say(store, text);
    if (lost === undefined || !this.#isSafe) return;
    if (this.#setBack.excuses(store.disk)) {
      this.#confirmed = this.#confirmed.map((record) => this.tree.common(store.disk, record));
      return;
    }
    const lacks = `${store.name} takes writes without ${this.tree.positionOf(lost)}`;
    this.#sim.violate('no confirmed commit is lost', lacks);
  }
}

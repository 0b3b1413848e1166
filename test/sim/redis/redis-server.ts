// Simulates the process of a Redis 7.0 server: its commands, its files, and what keeps it from answering. It knows none
// of koi's rules.
import { type Dump, RedisDisk } from './redis-disk.ts';
import { type Keys, withWrite } from './redis-keys.ts';
import { type Replicating, Replication, type ReplicationWorld } from './redis-replication.ts';

/** A stopped process, a long command, or a script that has passed its time limit. */
export type Blockage = 'stall' | 'command' | 'script';

export interface RedisWorld extends ReplicationWorld {
  after(delay: number, run: () => void): () => void;
  ended(name: string): void;
  /** A full resynchronisation is about to replace the data of this server. */
  replaces(server: RedisServer, next: Keys): void;
}

/** How long a server needs to load its data, and a child process to write them. */
const LOAD_TIME = 200;
const SAVE_TIME = 300;

/** Redis' default for a busy server. */
const SAVE_EVERY = 60_000;

/** `shutdown-timeout`. */
const SHUTDOWN_MAX = 10_000;

export class RedisServer implements Replicating {
  readonly name: string;
  readonly disk = new RedisDisk();
  readonly config = new Map<string, string>();
  readonly passwords = new Set<string>();
  replication: Replication;
  isRunning = false;
  /** Rises when the process ends. */
  life = 0;
  keys: Keys;
  /** Where its data are from, until it has had a master or has been one. */
  loadedFrom: 'dump' | 'aof' | undefined;
  /** Clients have written to it as a replica. Only a full resynchronisation removes these writes. */
  hasOwnWrites = false;
  isLoading = false;
  isSaving = false;
  hasSaveFailed = false;
  isRewritingAof = false;
  /** It has `maxclients` clients. */
  isFull = false;
  blockage: Blockage | undefined;
  /** The end of a CLIENT PAUSE … WRITE. */
  pausedUntil = 0;
  readonly #world: RedisWorld;
  /** The commands that wait in its sockets. */
  #inbox: (() => void)[] = [];
  #savedAt = 0;
  #cronAt = 0;
  #shutdownAt: number | undefined;

  constructor(name: string, world: RedisWorld) {
    this.name = name;
    this.#world = world;
    this.replication = new Replication(this, world);
  }

  get isPaused(): boolean {
    return this.#world.now < this.pausedUntil || this.#shutdownAt !== undefined;
  }

  get isMaster(): boolean {
    return this.isRunning && this.replication.source === undefined;
  }

  get savesDumps(): boolean {
    return this.config.get('save') !== '';
  }

  get writesAof(): boolean {
    return this.config.get('appendonly') === 'yes';
  }

  /** It answers writes with MISCONF. */
  get refusesWrites(): boolean {
    return this.hasSaveFailed && this.savesDumps;
  }

  get isWritableReplica(): boolean {
    return !this.isMaster && this.config.get('replica-read-only') === 'no';
  }

  get isListening(): boolean {
    return this.isRunning && this.blockage === undefined;
  }

  get masterPassword(): string {
    return this.config.get('masterauth') ?? '';
  }

  admits(password: string): boolean {
    return this.passwords.has(password) && !this.isFull;
  }

  /** Starts it as a replica without a master. With `appendonly yes` it ignores the dump, even if it has no AOF. */
  start(config: ReadonlyMap<string, string>): void {
    const { disk } = this;
    for (const [name, value] of config) this.config.set(name, value);
    this.passwords.add(config.get('requirepass') ?? '');
    this.isRunning = true;
    this.#savedAt = this.#world.now;
    this.loadedFrom = this.writesAof ? 'aof' : 'dump';
    this.#load(() => {
      this.keys = (this.writesAof ? disk.aof : disk.dump)?.keys;
      if (this.writesAof) disk.loadedAof = this.keys;
      if (!this.writesAof) this.replication.restore(disk.dump?.position);
      else if (disk.aof === undefined) disk.rewrite(undefined, this.#world.now);
    });
  }

  /** Runs a command as soon as the server reads its socket, even if its client has given up by then. */
  receive(command: () => void): void {
    if (this.blockage === undefined) command();
    else this.#inbox.push(command);
  }

  unblock(): void {
    this.blockage = undefined;
    for (const command of this.#inbox.splice(0)) command();
  }

  /** A client tries to write. Returns whether the server has acknowledged that. */
  write(): boolean {
    const isBusy = !this.isListening || this.isLoading || this.isPaused;
    if (isBusy || this.isFull || this.refusesWrites) return false;
    if (this.isWritableReplica) this.hasOwnWrites = true;
    if (!this.isMaster) return false;
    this.apply(withWrite(this.keys, this.#world.now, this.replication.feed()));
    return true;
  }

  apply(keys: Keys): void {
    this.loadedFrom = undefined;
    if (keys === this.keys) return;
    this.keys = keys;
    // The AOF of a server that has just turned it on counts only when its first rewrite is complete.
    if (this.writesAof && !this.isRewritingAof) this.disk.append(keys, this.#world.now);
  }

  /** A replica stores its master's dump as its own, drops its data, and loads that file. */
  takeCopy(copy: Dump, onLoaded: () => void): void {
    this.#world.replaces(this, copy.keys);
    this.disk.dump = { ...copy, writtenAt: this.#world.now };
    this.keys = undefined;
    this.hasOwnWrites = false;
    this.#load(() => {
      this.keys = copy.keys;
      this.loadedFrom = undefined;
      if (this.writesAof) this.#rewriteAof();
      onLoaded();
    });
  }

  set(name: string, value: string): void {
    const wroteAof = this.writesAof;
    this.config.set(name, value);
    if (this.writesAof && !wroteAof) this.#rewriteAof();
  }

  /** CLIENT UNPAUSE. A replica applies what it has received only after the commands that have come with this one. */
  unpause(): void {
    this.pausedUntil = 0;
    this.#later(0, () => this.replication.exchange());
  }

  /** CLIENT KILL. */
  dropClients(): void {
    this.isFull = false;
  }

  /** BGSAVE. */
  save(): void {
    if (this.isSaving) return;
    const dump = this.#dump();
    this.isSaving = true;
    this.#savedAt = this.#world.now;
    this.#later(SAVE_TIME, () => {
      this.isSaving = false;
      this.hasSaveFailed = this.disk.isFull;
      if (!this.disk.isFull) this.disk.dump = { ...dump, writtenAt: this.#world.now };
    });
  }

  /** Does a moment's work. */
  work(): void {
    const { now } = this.#world;
    if (!this.isListening || this.isLoading) return;
    this.replication.exchange();
    if (this.#shutdownAt !== undefined) this.#continueShutdown(this.#shutdownAt);
    if (!this.isRunning || now < this.#cronAt) return;
    this.#cronAt = now + 1_000;
    this.disk.sync();
    this.replication.cron();
    const hasChanged = this.keys !== this.disk.dump?.keys;
    if (this.savesDumps && hasChanged && now >= this.#savedAt + SAVE_EVERY) this.save();
  }

  /** False once it has ended, or has failed to save. */
  get isShuttingDown(): boolean {
    return this.#shutdownAt !== undefined;
  }

  /** SIGTERM. */
  shutDown(): void {
    if (this.isLoading) this.kill();
    else this.#shutdownAt ??= this.#world.now;
  }

  /** SIGKILL. The kernel keeps what the process has written. */
  kill(): void {
    if (this.isRunning) this.#world.ended(this.name);
    this.disk.sync();
    this.life += 1;
    this.replication = new Replication(this, this.#world);
    this.passwords.clear();
    this.keys = undefined;
    this.blockage = undefined;
    this.pausedUntil = 0;
    this.isRunning = false;
    this.hasOwnWrites = false;
    this.isLoading = false;
    this.isSaving = false;
    this.hasSaveFailed = false;
    this.isRewritingAof = false;
    this.isFull = false;
    this.#inbox = [];
    this.#shutdownAt = undefined;
  }

  losePower(): void {
    this.disk.losePower();
    this.kill();
  }

  /** It waits for its replicas, saves, and ends. If it cannot save, it continues. */
  #continueShutdown(since: number): void {
    if (this.replication.hasLaggingReplica && this.#world.now < since + SHUTDOWN_MAX) return;
    this.#shutdownAt = undefined;
    if (this.savesDumps && this.disk.isFull) return;
    if (this.savesDumps) this.disk.dump = this.#dump();
    this.kill();
  }

  #dump(): Dump {
    const { now } = this.#world;
    return { keys: this.keys, position: this.replication.saved, startedAt: now, writtenAt: now };
  }

  #load(onLoaded: () => void): void {
    this.isLoading = true;
    this.#later(LOAD_TIME, () => {
      this.isLoading = false;
      onLoaded();
    });
  }

  #rewriteAof(): void {
    this.isRewritingAof = true;
    this.#later(SAVE_TIME, () => {
      this.isRewritingAof = false;
      this.disk.rewrite(this.keys, this.#world.now);
    });
  }

  #later(delay: number, run: () => void): void {
    const { life } = this;
    this.#world.after(delay, () => {
      if (this.life === life) this.receive(run);
    });
  }
}

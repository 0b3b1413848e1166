// Simulates a server that replicates as MariaDB and MySQL do. A standby confirms a commit as soon as that is in its
// relay log, which outlives the server but not a power cut. Only executed records are on its disk, and sent to others.

import type {
  RoleChange,
  Source,
  SynchronousStandbys,
} from '../../../services/agent/src/core/synchronous/facts/snapshot.ts';
import type { Execution } from '../../../services/agent/src/mysql/core/relay-log-fate.ts';
import { NOBODY } from './server-configuration.ts';
import { type DataDirectory, SimServer } from './sim-server.ts';

/** The share of new primaries to which nobody writes at first, and for how long at most. */
const IDLE_SHARE = 0.3;
const IDLES = 2_000;

const STALLS_AFTER = 2_000;

/** `data.last` includes the relay log. `data.wereWritable` says that somebody has written to the standby. */
export class MysqlServer extends SimServer {
  /** What holds up the execution. The agent can end a query, but neither a replicated statement nor an error. */
  blocker: { readonly kind: 'query' | 'statement' | 'error' } | undefined;
  /** Somebody has switched the semi-synchronous replication off. */
  isSwitchedOff = false;
  /** Its standbys have received the waiting commits before they began to confirm. Only the agent ends that wait. */
  missesConfirmations = false;
  /** The end of its log at the agent's last look. */
  lookedAt = 0;
  #waitsSince = 0;
  /** Until then, clients write nothing. */
  idleUntil = 0;
  /** The agent's flag of that name. */
  roleChange: RoleChange | undefined;
  /** The agent's notes: the last primary that it has followed, and whether the host has booted since. */
  #followed: string | undefined;
  #mayLack = false;
  /** It is whole again when it has this record. */
  #wholeAt: number | undefined;
  /** The epoch of a primary that has written nothing yet. */
  #unusedEpoch: number | undefined;
  /** Whether it was the primary when it last ran. */
  #wasPrimary = false;

  get mayLackFrom(): string | undefined {
    return this.#mayLack ? this.#followed : undefined;
  }

  get execution(): Execution {
    if (this.replayed === this.memory) return 'done';
    return this.blocker?.kind === 'error' ? 'stuck' : 'busy';
  }

  get hasStalledCommits(): boolean {
    return this.answered !== this.memory && this.servers.now - this.#waitsSince >= STALLS_AFTER;
  }

  override confirm(): void {
    const { answered } = this;
    if (!this.missesConfirmations) super.confirm();
    if (this.answered !== answered || answered === this.memory) this.#waitsSince = this.servers.now;
  }

  /** Confirms all waiting commits, whoever has them. */
  releaseCommits(): void {
    this.missesConfirmations = false;
    this.sync();
    this.servers.say(this, 'releases the waiting commits');
    this.answered = this.data.last;
    this.servers.confirmed(this, this.answered);
  }

  override get usable(): number {
    return this.execution === 'stuck' ? this.replayed : this.data.last;
  }

  override get served(): number {
    return this.state === 'primary' ? this.data.last : this.replayed;
  }

  /** It fetches with an account that confirms nothing, since its source may become the next primary. */
  override get isConfirming(): boolean {
    return this.configuration.inForce.source?.epoch !== undefined;
  }

  override get isChangedByHand(): boolean {
    return this.data.wereWritable;
  }

  override continues(record: number): boolean {
    return this.servers.tree.has(this.served, record) && super.continues(record);
  }

  override work(): void {
    // By then, each client waits for a commit.
    const isIdle = this.servers.now < this.idleUntil || this.hasStalledCommits;
    if (this.state !== 'primary' || !isIdle) super.work();
    else this.sync();
  }

  override write(): void {
    const epoch = this.#unusedEpoch;
    this.#unusedEpoch = undefined;
    this.memory =
      epoch === undefined ? this.memory + 1 : this.servers.tree.branch(this.memory, epoch);
    this.replayed = this.memory;
  }

  override receive(end: number): void {
    this.memory = end;
    this.data.last = end;
    if (this.#wholeAt !== undefined && this.servers.tree.has(end, this.#wholeAt)) this.beWhole();
  }

  protected override replay(): void {
    if (this.blocker === undefined) super.replay();
  }

  /** Changes the source, which deletes the relay log. Without a source it only stops receiving. */
  follow(source: Source | undefined): void {
    this.disconnect();
    this.#wholeAt = undefined;
    this.configuration.wanted.source = source;
    this.configuration.load();
    if (source === undefined) return;
    this.roleChange = undefined;
    this.receive(this.replayed);
  }

  /** Follows a primary that has this record now. */
  followPrimary(source: Source, end: number): void {
    this.follow(source);
    this.#followed = source.host;
    this.#wholeAt = end;
    this.receive(this.memory);
  }

  /** S6: the relay log stays. `end`: the last record of the primary, if that answers. */
  followAgain(source: Source, end: number | undefined): void {
    this.disconnect();
    this.configuration.wanted.source = source;
    this.configuration.load();
    this.#wholeAt ??= end;
  }

  beWhole(): void {
    this.#mayLack = false;
    this.#wholeAt = undefined;
  }

  setSynchronousStandbys(synchronousStandbys: SynchronousStandbys): void {
    this.isSwitchedOff = false;
    this.configuration.wanted.synchronousStandbys = synchronousStandbys;
    this.configuration.load();
    if (this.state === 'primary')
      this.servers.say(this, `waits for ${synchronousStandbys.hosts.join(' or ') || 'nobody'}`);
  }

  override resetSettings(): void {
    if (this.state !== 'primary') return;
    this.setSynchronousStandbys(NOBODY);
    this.isSwitchedOff = true;
  }

  /** Recovers an old primary as MariaDB can: without some of the commits that nobody has confirmed. */
  dropUnfinished(): void {
    if (this.#wasPrimary) this.#loseAfter(this.answered);
  }

  #loseAfter(kept: number): void {
    const { tree } = this.servers;
    const { last } = this.data;
    const most = tree.depthOf(last);
    const least = Math.min(tree.depthOf(kept), most);
    this.data.last = tree.at(last, this.random.oneOf(least, this.random.whole(least, most)));
  }

  /** It answers when it has executed its relay log. */
  override start(): void {
    const { tree } = this.servers;
    const { last, wereWritable } = this.data;
    const executed = tree.at(last, tree.depthOf(this.replayed));
    super.start();
    this.data = { ...this.data, wereWritable, consistentAt: last };
    this.replayed = executed;
    this.roleChange = undefined;
    this.blocker = undefined;
    this.#wasPrimary = false;
    this.#wholeAt = undefined;
  }

  /** Writes the epoch's first record while nobody else can write, as MySQL does. */
  beginHistory(epoch: number): void {
    const { tree } = this.servers;
    if (tree.historyOf(this.replayed) === epoch) return;
    this.replayed = tree.branch(this.replayed, epoch);
    this.receive(this.replayed);
  }

  /** Makes it writable at once. Without `beginHistory`, its position has the epoch only from its first commit on. */
  override promote(epoch: number): void {
    const { servers, random } = this;
    this.follow(undefined);
    this.receive(this.replayed);
    this.state = 'primary';
    this.blocker = undefined;
    this.data.wereWritable = false;
    this.answered = this.memory;
    this.missesConfirmations = false;
    this.#waitsSince = servers.now;
    this.#followed = undefined;
    this.#unusedEpoch = servers.tree.historyOf(this.memory) === epoch ? undefined : epoch;
    this.#wasPrimary = true;
    this.beWhole();
    const isIdle = !servers.isCalm && random.chance(IDLE_SHARE);
    this.idleUntil = servers.now + (isIdle ? random.between(0, IDLES) : 0);
    servers.promoted(this);
  }

  demote(): void {
    this.state = 'standby';
    this.#wasPrimary = false;
    this.follow(undefined);
  }

  override takeData(data: Partial<DataDirectory>): void {
    super.takeData(data);
    this.replayed = this.data.last;
    // The records that came with a copy are not in its binary log.
    this.data.logStart = this.servers.tree.depthOf(this.data.last);
    this.#followed = undefined;
    this.#wasPrimary = false;
    this.beWhole();
  }

  override shutDown(): void {
    this.kill();
  }

  override crash(): void {
    this.#loseAfter(this.replayed);
    this.#mayLack = this.#followed !== undefined;
    super.crash();
  }
}

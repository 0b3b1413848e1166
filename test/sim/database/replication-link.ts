// The connection by which a simulated standby receives the records of another server, and reports how far it is.
import type { Random } from '../simulation/random.ts';
import type { RecordTree } from './record-tree.ts';

/** Both ends give up a connection that is silent for so long. */
const TIMEOUT = 2_000;

/** How many records a standby receives at once. */
const BATCH_MAX = 8;

/**
 * A standby streams from the moment when it lacks no more than so many of the records that the sender had when it sent.
 * What is written while the answer travels does not count, as in the real servers.
 */
const STREAMS_WITHIN = 3;

/** What a connection needs of its two servers. */
interface End {
  readonly name: string;
  readonly life: number;
  readonly data: { readonly last: number };
  readonly replayed: number;
  readonly memory: number;
  readonly served: number;
  readonly isConfirming: boolean;
  receive(end: number): void;
  confirm(): void;
}

interface Surroundings<Server> {
  readonly tree: RecordTree;
  readonly now: number;
  reach(from: Server, name: string): Server | undefined;
  travel(from: Server, to: Server, arrive: () => void): void;
  hangs(standby: Server): boolean;
}

export class ReplicationLink<Server extends End> {
  readonly openedAt: number;
  /** How many records the standby has on disk and has replayed, by its last report. */
  flushed = 0;
  replayed = 0;
  isStreaming = false;
  readonly #around: Surroundings<Server>;
  readonly #sender: Server;
  readonly #standby: Server;
  readonly #lives: readonly [number, number];
  #heardAt: number;
  #isClosed = false;
  /** How many records a standby with a history of its own has received. It cannot use them, but reports them. */
  #useless = 0;

  constructor(around: Surroundings<Server>, sender: Server, standby: Server) {
    this.#around = around;
    this.#sender = sender;
    this.#standby = standby;
    this.#lives = [sender.life, standby.life];
    this.openedAt = around.now;
    this.#heardAt = around.now;
  }

  get isOpen(): boolean {
    return !this.#isClosed && this.#around.now < this.#heardAt + TIMEOUT;
  }

  get confirms(): boolean {
    return this.isOpen && this.isStreaming;
  }

  get standby(): Server {
    return this.#standby;
  }

  isWanted(source: string | undefined): boolean {
    return this.isOpen && source === this.#sender.name;
  }

  close(): void {
    this.#isClosed = true;
  }

  /** The sender sends some records, and the standby answers. What a cut holds up is sent again by a later call. */
  exchange(random: Random): void {
    const { tree } = this.#around;
    const [sender, standby] = [this.#sender, this.#standby];
    if (sender.life !== this.#lives[0]) return;
    const batch = this.#around.hangs(standby) ? 0 : random.whole(1, BATCH_MAX);
    const has = Math.max(tree.depthOf(standby.memory), this.#useless);
    const end = tree.at(sender.served, has + batch);
    const sendersEnd = tree.depthOf(sender.served);
    this.#around.travel(sender, standby, () => {
      if (!this.isOpen || standby.life !== this.#lives[1]) return;
      this.#receive(end);
      if (batch === 0) this.#heardAt = this.#around.now;
      else this.#report(sendersEnd);
    });
  }

  #receive(end: number): void {
    const { tree } = this.#around;
    const standby = this.#standby;
    if (tree.has(end, standby.memory)) standby.receive(end);
    else if (!tree.has(standby.memory, end)) this.#useless = tree.depthOf(end);
  }

  #report(sendersEnd: number): void {
    const { tree } = this.#around;
    const [sender, standby] = [this.#sender, this.#standby];
    const flushed = Math.max(tree.depthOf(standby.data.last), this.#useless);
    const replayed = tree.depthOf(standby.replayed);
    this.#around.travel(standby, sender, () => {
      if (!this.isOpen || sender.life !== this.#lives[0]) return;
      this.#heardAt = this.#around.now;
      this.flushed = Math.max(this.flushed, flushed);
      this.replayed = Math.max(this.replayed, replayed);
      this.isStreaming ||= standby.isConfirming && flushed >= sendersEnd - STREAMS_WITHIN;
      sender.confirm();
    });
  }

  /** The sender shuts down in order: the standby gets everything, unless its connection hangs or is cut. */
  drain(): void {
    const [sender, standby] = [this.#sender, this.#standby];
    if (!this.isOpen || standby.life !== this.#lives[1] || this.#around.hangs(standby)) return;
    if (this.#around.reach(sender, standby.name) !== undefined) this.#receive(sender.data.last);
  }
}

// A connection that stays open, and opens again when it is next needed. So koi can act even if others use all of a
// server's connections or have changed its password, and a failover needs no new one.
import type { Duration, Instant } from '@koi/lib/base/time';
import { NoAnswer, now, within } from './waiting.ts';

/** With `fail-early`: how long new work waits for work that has already had its time. */
const OVERDUE_MAX: Duration = 100;

export interface Closable {
  close(): void;
}

/**
 * The consequence if work gets no answer within its limit:
 * - wait: the connection stays, and later work waits behind it. So a late command never runs after a newer one, and a
 *   lock does not make koi use up the server's connections.
 * - fail-early: the same, but later work does not wait for a silence that is known (T6).
 * - reconnect: the connection is closed. Later work gets a new one, and its whole limit.
 */
export type AfterSilence = 'wait' | 'fail-early' | 'reconnect';

/** How a `KeptConnection` opens its connection, and how it handles timeouts and losses. */
export interface Connector<Connection> {
  /**
   * Opens a connection, and calls `onEnd` when it has ended. `signal` aborts when koi gives the connection up, perhaps
   * while it still opens.
   */
  open(onEnd: () => void, signal: AbortSignal): Promise<Connection>;
  readonly afterSilence: AfterSilence;
  /** Called when an open connection has ended without `close`. Its server may have ended, too. */
  onLoss?(): void;
}

/** A place in the queue of work. It resolves when the next work may start. */
type Turn = PromiseWithResolvers<void>;

/** Work that the server has not answered yet. */
interface Running {
  readonly turn: Turn;
  readonly since: Instant;
}

export class KeptConnection<Connection extends Closable> {
  readonly #connector: Connector<Connection>;
  #present: { readonly life: AbortController; readonly opening: Promise<Connection> } | undefined;
  #latest: Connection | undefined;
  #lastTurn: Promise<void> = Promise.resolve();
  #running: Running | undefined;

  constructor(connector: Connector<Connection>) {
    this.#connector = connector;
  }

  /** The connection that was opened last. Even after its end, the server may still be executing its statement. */
  get latest(): Connection | undefined {
    return this.#latest;
  }

  /**
   * Returns the connection, and opens it if needed. This is for a driver that keeps the order and the time limits of
   * its statements itself. Other drivers need `use`.
   */
  get(): Promise<Connection> {
    if (this.#present === undefined || this.#present.life.signal.aborted) {
      const life = new AbortController();
      this.#present = { life, opening: this.#open(life) };
    }
    return this.#present.opening;
  }

  /**
   * Runs `work` on the connection after all earlier work, and rejects with `NoAnswer` after `limit`. Work that has not
   * started by then never does, so nothing piles up.
   */
  async use<Value>(
    limit: Duration,
    work: (connection: Connection) => Promise<Value>,
  ): Promise<Value> {
    const { afterSilence } = this.#connector;
    if (afterSilence === 'fail-early' && this.#running !== undefined)
      await this.#awaitAnswer(this.#running, limit);
    const before = this.#lastTurn;
    const turn: Turn = Promise.withResolvers();
    this.#lastTurn = turn.promise;
    if (afterSilence === 'reconnect') await before;
    let isWanted = true;
    const answer = before.then(() => this.#run(turn, work, () => isWanted));
    try {
      return await within(limit, answer);
    } finally {
      isWanted = false;
      if (afterSilence === 'reconnect' && this.#running?.turn === turn) this.close();
    }
  }

  /** Closes the current connection. Waiting work continues on a new one. */
  close(): void {
    this.#present?.life.abort();
    this.#running?.turn.resolve();
    this.#running = undefined;
  }

  /** Waits for the running work until it is `limit` old, or briefly if it is older. Then rejects with `NoAnswer`. */
  async #awaitAnswer({ turn, since }: Running, limit: Duration): Promise<void> {
    const left = Math.max(since + limit - now(), Math.min(limit, OVERDUE_MAX));
    await within(left, turn.promise).catch(() => Promise.reject(new NoAnswer(limit)));
  }

  async #run<Value>(
    turn: Turn,
    work: (connection: Connection) => Promise<Value>,
    isWanted: () => boolean,
  ): Promise<Value> {
    this.#running = { turn, since: now() };
    try {
      const connection = isWanted() ? await this.get() : undefined;
      if (connection === undefined || !isWanted())
        throw new Error('the request was abandoned before it was sent');
      return await work(connection);
    } finally {
      if (this.#running?.turn === turn) this.#running = undefined;
      turn.resolve();
    }
  }

  async #open(life: AbortController): Promise<Connection> {
    let [isOpen, hasEnded] = [false, false];
    const onEnd = () => {
      hasEnded = true;
      // While it opens, the driver has to report the cause of its end first.
      if (!isOpen || life.signal.aborted) return;
      life.abort();
      this.#connector.onLoss?.();
    };
    try {
      const connection = await this.#connector.open(onEnd, life.signal);
      if (life.signal.aborted || hasEnded) {
        connection.close();
        throw new Error('the connection was closed');
      }
      isOpen = true;
      life.signal.addEventListener('abort', () => connection.close());
      this.#latest = connection;
      return connection;
    } catch (error) {
      life.abort();
      throw error;
    }
  }
}

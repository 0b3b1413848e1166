// The agent's own connection to this host's server, as postgres by the socket. It stays open, so a failover needs no
// new one, and its end shows at once that the server has ended.
import type { Duration, Instant } from '@koi/lib/base/time';
import { NoAnswer, now, within } from '../../io/waiting.ts';
import { type Question, Session, sessionOptions } from './session.ts';

/** The agent asks each second, and one of its statements has the hash of a password: neither belongs in logs. */
const UNLOGGED = {
  log_statement: 'none',
  log_duration: 'off',
  log_min_error_statement: 'panic',
  log_min_duration_statement: '-1',
  log_min_duration_sample: '-1',
  log_transaction_sample_rate: '0',
  'pg_stat_statements.track_utility': 'off',
};

const answerMax: Duration = 5_000;

/** How long koi waits for a statement that has already had its time (T6). */
const overdueMax: Duration = 100;

export interface LocalAddress {
  readonly sockets: string;
  readonly port: number;
  readonly version: number;
  readonly database?: string;
}

export function openLocal(
  { sockets, port, version, database = 'postgres' }: LocalAddress,
  onEnd?: () => void,
  more: { readonly application_name?: string; readonly replication?: string } = {},
): Promise<Session> {
  // Without a password, the driver would fail before the server has said what it wants.
  const config = { host: sockets, port, database, user: 'postgres', password: 'none', ssl: false };
  return Session.open({ ...config, ...more, options: sessionOptions(version, UNLOGGED) }, onEnd);
}

export class LocalSession {
  readonly #addressOf: () => LocalAddress;
  readonly #onEnd: () => void;
  #session: Promise<Session> | undefined;
  /** Ends when the server has answered the last statement. */
  #busy: Promise<unknown> = Promise.resolve();
  /** The statement that the server has not answered yet. */
  #pending: { readonly since: Instant; readonly end: Promise<unknown> } | undefined;

  constructor(addressOf: () => LocalAddress, onEnd: () => void) {
    this.#addressOf = addressOf;
    this.#onEnd = onEnd;
  }

  ask<Answer>(
    question: Question<Answer>,
    values?: readonly string[],
    limit = answerMax,
  ): Promise<Answer> {
    return this.#use(limit, (session) => session.ask(question, values));
  }

  run(text: string, values?: readonly string[]): Promise<void> {
    return this.#use(answerMax, (session) => session.run(text, values));
  }

  /** A server that waits for its clients to leave would wait for this one, too. */
  close(): void {
    const session = this.#session;
    this.#session = undefined;
    this.#busy = Promise.resolve();
    this.#pending = undefined;
    // A connection that has failed needs no closing, and its caller has seen the error.
    session?.then((open) => open.close()).catch(() => {});
  }

  /**
   * A statement that gets no answer keeps the connection, and the next ones are not sent: a lock that blocks koi must
   * not make it use up the server's connections.
   */
  async #use<Value>(limit: Duration, work: (session: Session) => Promise<Value>): Promise<Value> {
    if (this.#pending !== undefined) {
      const { since, end } = this.#pending;
      const left = Math.max(since + limit - now(), Math.min(limit, overdueMax));
      await within(left, end).catch(() => Promise.reject(new NoAnswer(limit)));
    }
    let isWanted = true;
    const attempt = async () => {
      const session = isWanted ? await this.#open() : undefined;
      if (session === undefined || !isWanted)
        throw new Error('nobody waits for the answer any more');
      return await work(session);
    };
    const result = this.#busy.then(() => this.#watch(attempt()));
    this.#busy = result.catch(() => {});
    try {
      return await within(limit, result);
    } finally {
      isWanted = false;
    }
  }

  #watch<Value>(answer: Promise<Value>): Promise<Value> {
    const forget = () => {
      if (this.#pending === pending) this.#pending = undefined;
    };
    const pending = { since: now(), end: answer.then(forget, forget) };
    this.#pending = pending;
    return answer;
  }

  #open(): Promise<Session> {
    if (this.#session !== undefined) return this.#session;
    const forget = () => {
      if (this.#session === session) this.#session = undefined;
    };
    const session = openLocal(this.#addressOf(), () => {
      forget();
      this.#onEnd();
    });
    session.catch(forget);
    this.#session = session;
    return session;
  }
}

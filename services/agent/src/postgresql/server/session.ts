// A connection to a PostgreSQL server. Its answers are data, and are validated (A2).
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { Client, type ClientConfig, DatabaseError } from 'pg';
import * as v from 'valibot';
import { type AnswerSchema, validated } from '../../io/answer-form.ts';
import { Refusal, ServerFull } from '../../io/repeated-probe.ts';
import { within } from '../../io/waiting.ts';

/**
 * The settings that each of koi's sessions fixes. Its statements must work with any defaults of a server, a database or
 * a role. The owner of a database can set these, too: with its schemas in the path, koi would call its functions and
 * operators.
 */
const PINNED = {
  search_path: 'pg_catalog,pg_temp',
  role: 'none',
  local_preload_libraries: '',
  standard_conforming_strings: 'on',
  default_transaction_read_only: 'off',
  // A standby refuses serializable statements.
  default_transaction_isolation: 'read\\ committed',
  statement_timeout: '0',
  lock_timeout: '0',
  idle_session_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  jit: 'off',
};

/** Returns libpq's `options` for koi's sessions: `-c name=value` for the settings that koi fixes, and for `more`. */
export function sessionOptions(
  version: number,
  more: Readonly<Record<string, string>> = {},
): string {
  const settings = { ...PINNED, ...(version >= 17 && { transaction_timeout: '0' }), ...more };
  return Object.entries(settings)
    .map(([name, value]) => `-c ${name}=${value}`)
    .join(' ');
}

export const NOT_ADMITTED = '28000';
export const WRONG_PASSWORD = '28P01';
export const LACKS_RIGHT = '42501';
export const TOO_MANY_CONNECTIONS = '53300';

/** The error of a server that starts or recovers. */
export const CANNOT_CONNECT_NOW = '57P03';

/** Codes of a server that works, but does not let this client in: its rules, its password, its database, its rights. */
const REFUSALS = [NOT_ADMITTED, WRONG_PASSWORD, '3D000', LACKS_RIGHT];

/** Returns the SQLSTATE of a server's error, also of one inside a `Refusal`. Undefined for any other error. */
export function codeOf(error: unknown): string | undefined {
  if (error instanceof DatabaseError) return error.code;
  return error instanceof Refusal ? codeOf(error.cause) : undefined;
}

/** Wraps a server's error in `ServerFull` or `Refusal` if its code means that. Returns other errors unchanged. */
function classified(error: unknown): unknown {
  if (codeOf(error) === TOO_MANY_CONNECTIONS)
    return new ServerFull(messageOf(error), { cause: error });
  return REFUSALS.includes(codeOf(error) ?? '')
    ? new Refusal(messageOf(error), { cause: error })
    : error;
}

/** A number that may be too large for JSON, which the server therefore sends as text. */
export const Offset = v.pipe(
  v.string(),
  v.regex(/^\d{1,20}$/),
  v.transform((text) => BigInt(text)),
);

/** A statement that gives one JSON value, and the form of that. With a name, the server plans it only once. */
export interface Question<Answer> {
  readonly name?: string;
  readonly text: string;
  readonly answer: AnswerSchema<Answer>;
}

/**
 * Keeps a client that is about to connect from sending its password in any other way than by this SCRAM mechanism.
 * Returns a function that throws unless the server has then proved that it knows the password too.
 */
function demandScram(client: Client, mechanism: string): () => void {
  const refusal = new Refusal(
    `the server has not proved by ${mechanism} that it knows koi's password. ` +
      "Check that koi's lines come first in its pg_hba.conf, and that no proxy lies in between",
  );
  const { connection } = client;
  const refuse = () => void connection.stream.destroy(refusal);
  let hasProved = false;
  // These listeners run before the driver's own, which then finds the socket closed.
  connection.on('authenticationCleartextPassword', refuse).on('authenticationMD5Password', refuse);
  connection.on('authenticationSASL', ({ mechanisms }: { mechanisms: readonly string[] }) => {
    if (!mechanisms.includes(mechanism)) refuse();
  });
  // The driver checks the signature in this message.
  connection.on('authenticationSASLFinal', () => {
    hasProved = true;
  });
  return () => {
    if (!hasProved) throw refusal;
  };
}

export class Session {
  readonly #client: Client;
  #isStreaming = false;

  private constructor(client: Client) {
    this.#client = client;
  }

  /**
   * Connects to a server. Rejects with a `Refusal` if that does not let koi in. `onEnd` is called when the connection
   * has ended.
   */
  static async open(
    { mechanism, ...config }: ClientConfig & { replication?: string; mechanism?: string },
    onEnd?: () => void,
  ): Promise<Session> {
    const client = new Client({ database: 'postgres', application_name: 'koi-agent', ...config });
    // The statement that an error concerns is rejected with it, and an idle connection just ends.
    client.on('error', () => {});
    const requireProof = mechanism === undefined ? undefined : demandScram(client, mechanism);
    try {
      await client.connect();
      requireProof?.();
    } catch (error) {
      client.connection.stream.destroy();
      throw classified(error);
    }
    if (onEnd !== undefined) client.once('end', onEnd);
    return new Session(client);
  }

  /** Runs statements whose results do not matter. */
  async run(text: string, values?: readonly string[]): Promise<void> {
    await this.#client
      .query(text, values && [...values])
      .catch((error) => Promise.reject(classified(error)));
  }

  /** Runs a query, and returns its single value after validating it. */
  async ask<Answer>(
    { name, text, answer }: Question<Answer>,
    values?: readonly string[],
  ): Promise<Answer> {
    const query = {
      text,
      rowMode: 'array',
      ...(name && { name }),
      ...(values && { values: [...values] }),
    } as const;
    const { rows } = await this.#client
      .query(query)
      .catch((error) => Promise.reject(classified(error)));
    return validated(answer, rows[0]?.[0]);
  }

  /** Runs a command of the replication that sends messages until the connection ends. */
  async stream(command: string, onMessage: (message: Buffer) => void): Promise<void> {
    const { connection } = this.#client;
    connection.once('replicationStart', () => {
      this.#isStreaming = true;
    });
    connection.on('copyData', ({ chunk }: { chunk: Buffer }) => onMessage(chunk));
    try {
      await this.run(command);
    } finally {
      this.#isStreaming = false;
    }
  }

  /** Sends a message while a stream runs. */
  send(message: Buffer): void {
    if (!this.#isStreaming) return;
    // The driver's types lack the method for this.
    const header = Buffer.alloc(5, 'd');
    header.writeUInt32BE(message.length + 4, 1);
    this.#client.connection.stream.write(Buffer.concat([header, message]));
  }

  /** Runs `work`, and then closes the connection, at the latest after the limit. */
  async use<Value>(limit: Duration, work: (session: Session) => Promise<Value>): Promise<Value> {
    try {
      return await within(limit, work(this));
    } finally {
      this.close();
    }
  }

  close(): void {
    this.#isStreaming = false;
    // A host that has died never answers the goodbye.
    setTimeout(() => this.#client.connection.stream.destroy(), 1_000).unref();
    void this.#client.end();
  }
}

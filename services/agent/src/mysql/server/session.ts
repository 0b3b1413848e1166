// A connection to a MariaDB or MySQL server. Its answers are data, and are validated (A2).
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { type ConnectionOptions, escape as quoted } from 'mysql2/promise';
import * as v from 'valibot';
import { type AnswerSchema, validated } from '../../io/answer-form.ts';
import { KeptConnection } from '../../io/kept-connection.ts';
import { Refusal, ServerFull } from '../../io/repeated-probe.ts';
import { NoAnswer, within } from '../../io/waiting.ts';
import { errorText, unwrapCloneErrorNumber } from '../core/server-errors.ts';
import { type Connect, connectDriver, type Driver } from './driver.ts';

/** The servers' numbers for errors. */
export const ERRORS = {
  tooManyConnections: 1040,
  outOfResources: 1041,
  denied: 1045,
  shutsDown: 1053,
  noSuchConnection: 1094,
  hostBlocked: 1129,
  hostNotAdmitted: 1130,
  noThread: 1135,
  noSuchTable: 1146,
  tooManyOfUser: 1203,
  lockTimeout: 1205,
  limitOfAccount: 1226,
  lacksRight: 1227,
  /** To hide that a user does not exist, MySQL may blame a plugin. */
  noSuchPlugin: 1524,
  deniedWithoutPassword: 1698,
  mustChangePassword: 1820,
  passwordExpired: 1862,
  connectionKilled: 1927,
  noSuchQuery: 1957,
  offline: 3032,
  lockedInMysql: 3118,
  needsTls: 3159,
  sendsAnotherCopy: 3634,
  blockedInMysql: 3955,
  blockedInMariadb: 4150,
  lockedInMariadb: 4151,
  lockedForBackup: 3857,
} as const;

/** The errors that become a `Refusal`: the server works, but does not admit koi. */
const REFUSALS: readonly number[] = [
  ERRORS.denied,
  ERRORS.hostBlocked,
  ERRORS.hostNotAdmitted,
  ERRORS.lacksRight,
  ERRORS.noSuchPlugin,
  ERRORS.deniedWithoutPassword,
  ERRORS.offline,
  ERRORS.needsTls,
  ERRORS.tooManyOfUser,
  ERRORS.outOfResources,
  ERRORS.noThread,
  ERRORS.limitOfAccount,
  ERRORS.mustChangePassword,
  ERRORS.passwordExpired,
  ERRORS.lockedInMysql,
  ERRORS.blockedInMysql,
  ERRORS.blockedInMariadb,
  ERRORS.lockedInMariadb,
];

/** The default timeout of a statement. */
const ANSWER_MAX: Duration = 5_000;

/**
 * Returns the `errno` of an error or of its causes, or undefined if there is none. A server's errors have positive
 * numbers.
 */
export function errorNumberOf(error: unknown): number | undefined {
  if (!(error instanceof Error)) return undefined;
  return 'errno' in error && typeof error.errno === 'number'
    ? error.errno
    : errorNumberOf(error.cause);
}

/** Whether a server that continues to work has sent this error (T6). The system's errors have negative numbers. */
export function isServerError(error: unknown): boolean {
  const number = errorNumberOf(error) ?? 0;
  return number > 0 && number !== ERRORS.shutsDown && number !== ERRORS.connectionKilled;
}

/** Quotes and escapes a text as an SQL string literal. Every session has the `sql_mode` that this needs. */
export function literal(text: string): string {
  return quoted(text);
}

/** A statement with a password. The server's error may repeat any part of it, so only its number is passed on. */
interface SecretStatement {
  /** Completes "cannot …". */
  readonly purpose: string;
  readonly secret: string;
}

export type Statement = string | SecretStatement;

/** Returns the SQL of a statement, including any password in it. */
export function textOfStatement(statement: Statement): string {
  return typeof statement === 'string' ? statement : statement.secret;
}

/** Quotes an SQL identifier with backticks. */
export function quotedName(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

/** The schema of a text column, in which NULL becomes an empty string. The driver returns every value as a text. */
export const Text = v.nullish(v.string(), '');
/** The schema of an unsigned integer column, in which NULL becomes 0. */
export const Count = v.pipe(
  v.nullish(v.string(), '0'),
  v.regex(/^\d{1,20}$/),
  v.transform((text) => BigInt(text)),
);

export class MysqlSession {
  readonly #driver: Driver;
  #isClosed = false;
  #onEnd = () => {};

  private constructor(driver: Driver) {
    this.#driver = driver;
    driver.onEnd(() => this.close());
  }

  /**
   * Connects, and sets the session variables that koi relies on. `pinned`: further statements that prepare the session.
   * Rejects with a `Refusal` if the server does not let koi in.
   */
  static async open(
    options: ConnectionOptions,
    pinned: readonly string[] = [],
    connect: Connect = connectDriver,
  ): Promise<MysqlSession> {
    const driver = await connect(options).catch((error) => Promise.reject(classified(error)));
    const session = new MysqlSession(driver);
    const common = `set sql_mode = '', autocommit = 1, time_zone = '+00:00', sql_safe_updates = 0,
      sql_select_limit = 1000000, wait_timeout = 31536000, lock_wait_timeout = 2, long_query_time = 86400`;
    try {
      for (const statement of [common, ...pinned]) await session.run(statement);
    } catch (error) {
      session.close();
      throw error;
    }
    return session;
  }

  /** Registers `onEnd` to be called when the session has ended, for any reason. */
  watch(onEnd: () => void): this {
    this.#onEnd = onEnd;
    if (this.#isClosed) onEnd();
    return this;
  }

  get id(): bigint {
    return BigInt(this.#driver.id);
  }

  /**
   * Executes a statement and returns its unvalidated result. After `limit` it rejects and closes the connection, but
   * the server may still execute the statement.
   */
  async run(statement: Statement, limit = ANSWER_MAX): Promise<unknown> {
    try {
      return await within(limit, this.#driver.query(textOfStatement(statement)));
    } catch (error) {
      if (error instanceof NoAnswer || (error instanceof Error && 'fatal' in error)) this.close();
      throw classified(typeof statement === 'string' ? error : withoutText(error, statement));
    }
  }

  async rows<Answer>(
    query: string,
    form: AnswerSchema<Answer>,
    limit = ANSWER_MAX,
  ): Promise<readonly Answer[]> {
    return validated(v.array(form), await this.run(query, limit));
  }

  async row<Answer>(
    query: string,
    form: AnswerSchema<Answer>,
    limit = ANSWER_MAX,
  ): Promise<Answer> {
    return validated(form, (await this.rows(query, v.unknown(), limit))[0]);
  }

  /** Ends a connection or a query of somebody else, unless it has ended already. */
  async kill(target: string): Promise<void> {
    await this.run(`kill ${target}`).catch((error) => {
      const number = errorNumberOf(error);
      if (number !== ERRORS.noSuchConnection && number !== ERRORS.noSuchQuery) throw error;
    });
  }

  /** Runs `work`, and then closes the connection. */
  async use<Value>(work: (session: MysqlSession) => Promise<Value>): Promise<Value> {
    try {
      return await work(this);
    } finally {
      this.close();
    }
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#onEnd();
    this.#driver.close();
  }
}

/**
 * Returns an error with only the statement's purpose and the error's number. It has no cause either, since the driver's
 * error has the whole statement.
 */
function withoutText(error: unknown, { purpose }: SecretStatement): Error {
  if (error instanceof NoAnswer) return error;
  // The system's errors have negative numbers.
  const errno = unwrapCloneErrorNumber(errorNumberOf(error) ?? 0, messageOf(error));
  const why = errno > 0 ? errorText(errno) : 'the connection was closed';
  return Object.assign(new Error(`cannot ${purpose}: ${why}`), { errno });
}

/** Wraps a driver's error in `ServerFull`, `Refusal` or a plain error, by its number. */
function classified(error: unknown): unknown {
  if (error instanceof NoAnswer) return error;
  if (errorNumberOf(error) === ERRORS.tooManyConnections)
    return new ServerFull(messageOf(error), { cause: error });
  const Kind = REFUSALS.includes(errorNumberOf(error) ?? 0) ? Refusal : Error;
  return new Kind(messageOf(error), { cause: error });
}

/**
 * Returns a holder that opens a session when it is needed, keeps it, and reopens it after its end. Use it by `get`: the
 * driver keeps the order of statements, and the session closes itself after a timeout.
 */
export function keptSession(open: () => Promise<MysqlSession>): KeptConnection<MysqlSession> {
  return new KeptConnection({
    open: async (onEnd) => (await open()).watch(onEnd),
    afterSilence: 'reconnect',
  });
}

/** Whether a login with TLS has failed because the server does not offer it. */
export function lacksTls(error: unknown): boolean {
  return error instanceof Error && hasCode(error.cause, 'HANDSHAKE_NO_SSL_SUPPORT');
}

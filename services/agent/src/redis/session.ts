// One connection to a Redis server, this host's or a peer's.
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { ErrorReply, RedisClient } from '@redis/client';
import { infoIn } from './core/info.ts';
import { publicReply } from './core/public-texts.ts';
import type { Answer, Endpoint, Silence, Unanswered } from './core/snapshot.ts';

const CONNECT_MAX: Duration = 2_000;

/** An error that a server has answered. */
export class ServerError extends Error {
  /** Its first word, such as NOPERM. */
  readonly code: string;

  constructor(reply: string) {
    super(reply);
    this.code = reply.split(' ', 1)[0] ?? '';
  }
}

export interface Login {
  /** Empty for the user `default`. */
  readonly user: string;
  readonly password: string;
}

/** A `catch` handler that turns an error reply of the server into undefined, and rethrows any other error. */
export function ignoreErrorReply(error: unknown): undefined {
  if (!(error instanceof ServerError)) throw error;
  return undefined;
}

/**
 * Like `ignoreErrorReply`, but only for a command that is renamed or forbidden. A server that is only busy does have
 * the command.
 */
function ignoreUnavailableCommand(error: unknown): undefined {
  if (error instanceof ServerError && /^(NOPERM|ERR unknown command)/.test(error.message))
    return undefined;
  throw error;
}

function silenceOf(error: unknown): Silence {
  if (hasCode(error, 'ECONNREFUSED')) return 'closed';
  if (!(error instanceof ServerError)) return 'mute';
  if (error.code === 'BUSY') return 'busy';
  if (['NOAUTH', 'WRONGPASS', 'NOPERM'].includes(error.code)) return 'denied';
  // This error has no code of its own.
  return error.message.startsWith('ERR max number of clients') ? 'full' : 'error';
}

/**
 * Converts the error of a connection or command to the state of a server that does not answer, with its cause
 * classified.
 */
export function unansweredBy(error: unknown): Unanswered {
  return { kind: 'silent', silence: silenceOf(error), why: messageOf(error), isStalled: false };
}

/** One socket. Tests put recorded answers in its place. */
export interface Driver {
  connect(): Promise<unknown>;
  /** Rejects with an `ErrorReply` if the server answers with an error. */
  send(words: readonly string[]): Promise<unknown>;
  close(): void;
}

/** `onEnd` is called when the server has closed the socket. */
export type DriverFor = (endpoint: Endpoint, onEnd: () => void) => Driver;

/**
 * Creates a Redis client for the endpoint, not yet connected, that never reconnects. `onEnd` is called when its socket
 * fails or the server closes it. It avoids `createClient`, which makes a class with all commands for each new address,
 * at 20 MB each time.
 */
export function socketDriverFor({ address, port }: Endpoint, onEnd: () => void): Driver {
  // A server from before koi may have only a Unix socket.
  const place =
    port === 0 && address.startsWith('/')
      ? { path: address, tls: false as const }
      : { host: address, port };
  // The client sends nothing by itself, repeats nothing, and gives up no command: callers limit their own waits.
  const client = new RedisClient({
    RESP: 2,
    socket: { ...place, connectTimeout: CONNECT_MAX, reconnectStrategy: false },
    disableClientInfo: true,
    disableOfflineQueue: true,
    commandOptions: { timeout: 0 },
  });
  // The commands that are under way get the error.
  client.on('error', onEnd);
  return {
    connect: () => client.connect(),
    send: (words) => client.sendCommand(words),
    close: () => {
      if (client.isOpen) client.destroy();
    },
  };
}

export class RedisConnection implements Disposable {
  readonly #driver: Driver;

  constructor(driver: Driver) {
    this.#driver = driver;
  }

  async connect(): Promise<void> {
    await this.#driver.connect();
  }

  async logIn({ user, password }: Login): Promise<void> {
    await this.send('AUTH', user || 'default', password);
  }

  async send(...words: readonly string[]): Promise<unknown> {
    try {
      return await this.#driver.send(words);
    } catch (error) {
      throw error instanceof ErrorReply
        ? new ServerError(publicReply(words, error.message))
        : error;
    }
  }

  /** Returns the server's state: its answer to INFO, and whether it refuses writes. */
  async ask(): Promise<Answer> {
    const [text, refusal] = await Promise.all([this.send('INFO'), this.#refusal()]);
    const info = typeof text === 'string' ? infoIn(text) : undefined;
    if (info === undefined) throw new Error('its reply to INFO does not look like one from Redis');
    return { ...info, refusal };
  }

  /** Returns all settings of the server, or undefined if the command CONFIG is renamed or forbidden. */
  async config(): Promise<ReadonlyMap<string, string> | undefined> {
    const words = await this.send('CONFIG', 'GET', '*').catch(ignoreUnavailableCommand);
    if (!Array.isArray(words)) return undefined;
    return new Map(
      words.flatMap((name, place) =>
        place % 2 === 0 ? [[`${name}`, `${words[place + 1] ?? ''}`] as const] : [],
      ),
    );
  }

  /**
   * Returns the MISCONF error with which a server that cannot save answers PING, or undefined. Its other error replies
   * are not faults.
   */
  async #refusal(): Promise<string | undefined> {
    try {
      await this.send('PING');
      return undefined;
    } catch (error) {
      return error instanceof ServerError && error.code === 'MISCONF'
        ? error.message
        : ignoreErrorReply(error);
    }
  }

  close(): void {
    this.#driver.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

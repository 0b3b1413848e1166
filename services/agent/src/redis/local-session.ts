// The agent's connection to this host's server. All commands use it: a delayed one must not run after a newer one.
import type { Duration } from '@koi/lib/base/time';
import { KeptConnection } from '../io/kept-connection.ts';
import type { ServerSettings } from './core/snapshot.ts';
import { type Login, RedisConnection, ServerError, socketDriverFor } from './session.ts';

const ANSWER_MAX: Duration = 5_000;

export interface Access {
  connection(onEnd: () => void): RedisConnection;
  /** The second is tried if the server refuses the first. */
  logins(): readonly [Login, Login];
}

async function logIn(
  access: Access,
  onEnd: () => void,
  signal: AbortSignal,
): Promise<RedisConnection> {
  const [login, otherLogin] = access.logins();
  const connection = access.connection(onEnd);
  signal.addEventListener('abort', () => connection.close());
  await connection.connect();
  await connection.logIn(login).catch((error: unknown) => {
    if (!(error instanceof ServerError && error.code === 'WRONGPASS')) throw error;
    return connection.logIn(otherLogin);
  });
  return connection;
}

export class LocalConnection extends KeptConnection<RedisConnection> {
  constructor(access: Access, onLoss: () => void) {
    super({ open: (onEnd, signal) => logIn(access, onEnd, signal), afterSilence: 'wait', onLoss });
  }

  send(...words: readonly string[]): Promise<unknown> {
    return this.use(ANSWER_MAX, (connection) => connection.send(...words));
  }
}

/** Returns a connection for a request of koi-setup, which runs next to the agent. */
export function connectionFor(
  settings: ServerSettings,
  driverFor = socketDriverFor,
): LocalConnection {
  const endpoint = { address: '127.0.0.1', port: settings.port };
  const connection = (onEnd: () => void) => new RedisConnection(driverFor(endpoint, onEnd));
  return new LocalConnection({ connection, logins: () => [settings, settings] }, () => {});
}

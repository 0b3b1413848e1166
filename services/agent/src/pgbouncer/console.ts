// Gives commands to PgBouncer. On its socket, its own system user needs neither a password nor `admin_users`.
import type { Duration } from '@koi/lib/base/time';
import { Client, DatabaseError, escapeIdentifier } from 'pg';
import * as v from 'valibot';
import { type Connector, KeptConnection } from '../io/kept-connection.ts';
import type { PoolerIni } from './core/ini.ts';
import type { Pool } from './core/snapshot.ts';

const ANSWER_MAX: Duration = 2_000;

const Pools = v.array(
  v.object({
    database: v.string(),
    user: v.string(),
    pool_mode: v.string(),
    sv_active: v.number(),
    sv_tested: v.number(),
    sv_login: v.number(),
    cl_waiting: v.number(),
  }),
);
const Databases = v.array(v.object({ name: v.string(), host: v.nullable(v.string()) }));
const Settings = v.array(v.object({ key: v.string(), changeable: v.string() }));

/** One socket. Tests put recorded answers in its place. */
export interface ConsoleDriver {
  /** Resolves with the rows. Rejects with a `DatabaseError` if PgBouncer answers with an error. */
  query(text: string): Promise<unknown>;
  close(): void;
}

interface ConsoleConnection extends ConsoleDriver {
  /** Caches the names of the settings that a reload cannot change. They stay the same while the process runs. */
  fixedSettings?: readonly string[];
}

/**
 * Connects to PgBouncer's admin console over its Unix socket. `started` is the configuration with which the process was
 * started, since a reload does not move the socket. `onEnd` is called when the connection fails or is closed.
 */
export async function openConsole(
  started: PoolerIni,
  onEnd: () => void,
  signal: AbortSignal,
): Promise<ConsoleDriver> {
  const client = new Client({
    host: started.socketDirectory,
    port: started.port,
    user: 'pgbouncer',
    database: 'pgbouncer',
    application_name: 'koi-agent',
  });
  const close = () => {
    client.connection.stream.destroy();
    onEnd();
  };
  // The error also rejects the command that it affects.
  client.on('error', onEnd);
  signal.addEventListener('abort', close);
  await client.connect();
  return { query: async (text) => (await client.query(text)).rows, close };
}

/** Runs a command, and closes the connection after any error, so that the next command connects again. */
async function ask(connection: ConsoleDriver, text: string): Promise<unknown> {
  try {
    return await connection.query(text);
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** A client of PgBouncer's admin console that keeps its connection open. */
export class PoolerConsole {
  readonly #kept: KeptConnection<ConsoleConnection>;

  constructor(open: Connector<ConsoleDriver>['open']) {
    this.#kept = new KeptConnection<ConsoleConnection>({ open, afterSilence: 'reconnect' });
  }

  send(command: string, database?: string): Promise<unknown> {
    const text = database === undefined ? command : `${command} ${escapeIdentifier(database)}`;
    return this.#kept.use(ANSWER_MAX, (connection) => ask(connection, text));
  }

  /** Resumes one database, or all. Also succeeds if nothing is paused. */
  async resume(database?: string): Promise<void> {
    await this.send('RESUME', database).catch((error: unknown) => {
      // All errors of the console have the same code.
      if (!(error instanceof DatabaseError && /not paused|no such database/.test(error.message)))
        throw error;
    });
  }

  async pools() {
    return v.parse(Pools, await this.send('SHOW POOLS'));
  }

  /** The pools of the databases that follow the primary. */
  async poolsOf(ini: PoolerIni): Promise<readonly Pool[]> {
    const following = (await this.pools()).filter(({ database }) => ini.follows(database));
    return following.map((pool) => ({
      database: pool.database,
      user: pool.user,
      isSessionMode: pool.pool_mode === 'session',
      busy: pool.sv_active + pool.sv_tested,
      waiting: pool.cl_waiting,
    }));
  }

  async databases() {
    return v.parse(Databases, await this.send('SHOW DATABASES'));
  }

  /** The settings that a reload does not change. */
  fixedSettings(): Promise<readonly string[]> {
    return this.#kept.use(ANSWER_MAX, async (connection) => {
      connection.fixedSettings ??= v
        .parse(Settings, await ask(connection, 'SHOW CONFIG'))
        .filter(({ changeable }) => changeable === 'no')
        .map(({ key }) => key);
      return connection.fixedSettings;
    });
  }

  close(): void {
    this.#kept.close();
  }
}

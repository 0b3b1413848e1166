// The agent's own connection to this host's server, as postgres by the socket. Its end shows at once that the server
// has ended.
import type { Duration } from '@koi/lib/base/time';
import { KeptConnection } from '../../io/kept-connection.ts';
import { type Question, Session, sessionOptions } from './session.ts';

/**
 * Settings that keep koi's statements out of logs: the agent asks each second, and one statement has a password's hash.
 */
const UNLOGGED = {
  log_statement: 'none',
  log_duration: 'off',
  log_min_error_statement: 'panic',
  log_min_duration_statement: '-1',
  log_min_duration_sample: '-1',
  log_transaction_sample_rate: '0',
  'pgaudit.log': 'none',
  'auto_explain.log_min_duration': '-1',
  'pg_stat_statements.track_utility': 'off',
};

const ANSWER_MAX: Duration = 5_000;

export interface LocalAddress {
  readonly sockets: string;
  readonly port: number;
  readonly version: number;
  readonly database?: string;
}

/** Opens a session as postgres over this host's Unix socket. `onEnd` is called when the connection has ended. */
export function openLocal(
  { sockets, port, version, database = 'postgres' }: LocalAddress,
  onEnd?: () => void,
  more: { readonly application_name?: string; readonly replication?: string } = {},
): Promise<Session> {
  // Without a password, the driver would fail before the server has said what it wants.
  const config = { host: sockets, port, database, user: 'postgres', password: 'none', ssl: false };
  return Session.open({ ...config, ...more, options: sessionOptions(version, UNLOGGED) }, onEnd);
}

/** Runs `work` in a new session with this host's server, and then closes it. Rejects if `work` exceeds `limit`. */
export async function withLocal<Value>(
  address: LocalAddress,
  limit: Duration,
  work: (session: Session) => Promise<Value>,
): Promise<Value> {
  return await (await openLocal(address)).use(limit, work);
}

export type LocalConnection = Pick<Session, 'ask' | 'run' | 'close'>;

/**
 * The agent's long-lived session. Close it before a shutdown: a server that waits for its clients would wait for it,
 * too.
 */
export class LocalSession extends KeptConnection<LocalConnection> {
  constructor(open: (onEnd: () => void) => Promise<LocalConnection>, onLoss: () => void) {
    super({ open, afterSilence: 'fail-early', onLoss });
  }

  ask<Answer>(
    question: Question<Answer>,
    values?: readonly string[],
    limit = ANSWER_MAX,
  ): Promise<Answer> {
    return this.use(limit, (session) => session.ask(question, values));
  }

  run(text: string, values?: readonly string[], limit = ANSWER_MAX): Promise<void> {
    return this.use(limit, (session) => session.run(text, values));
  }
}

// Puts answers that are being recorded, or were, behind the agent's console of PgBouncer.
import type { Answers } from '../io/recorded-answers.fixture.ts';
import { type ConsoleDriver, openConsole, PoolerConsole } from './console.ts';
import { PoolerIni } from './core/ini.ts';

export const POOLER_ANSWERS = new URL('./pgbouncer.answers.json', import.meta.url);

/** `directory` has the sockets of PgBouncer and of its server. */
export function recordedIni(directory: string): PoolerIni {
  const text = `[databases]
shop = dbname=postgres
reports = dbname=postgres pool_mode=session
other = dbname=postgres host=${directory}
[pgbouncer]
unix_socket_dir = ${directory}
admin_users = pgbouncer
auth_type = trust
auth_file = ${directory}/users
pool_mode = transaction`;
  return new PoolerIni(text.split('\n').map((line) => ({ place: 'pgbouncer.ini', text: line })));
}

export function consoleWith(answers: Answers, ini: PoolerIni): PoolerConsole {
  return new PoolerConsole(async (onEnd, signal) => {
    let socket: ConsoleDriver | undefined;
    const ask = async (text: string) => {
      socket ??= await openConsole(ini, onEnd, signal);
      return await socket.query(text);
    };
    return {
      query: (text) => answers.to('pooler', text, () => ask(text)),
      close: () => (socket?.close ?? onEnd)(),
    };
  });
}

// Starts a server on a restored backup, to ask it one question.
import { dirname } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import { asPostgres, BIN } from '../postgresql/postgres-files.ts';
import { runSql } from '../postgresql/run-sql.ts';

/** Asks when the recovery has ended. The directory above `data` must belong to postgres. */
export async function askRestored(data: string, question: string): Promise<string> {
  const sockets = dirname(data);
  const settings = [
    'archive_mode=off',
    'fsync=off',
    'listen_addresses=',
    `unix_socket_directories=${sockets}`,
  ];
  const options = settings.map((setting) => `-c ${setting}`).join(' ');
  asPostgres(`${BIN}/pg_ctl`, '-w', '-D', data, '-l', `${data}.log`, '-o', options, 'start');
  try {
    const hasRecovered = () => runSql(sockets, 'select pg_is_in_recovery()') !== 't';
    await until(hasRecovered, { every: 250 });
    return runSql(sockets, question);
  } finally {
    asPostgres(`${BIN}/pg_ctl`, '-w', '-m', 'immediate', '-D', data, 'stop');
  }
}

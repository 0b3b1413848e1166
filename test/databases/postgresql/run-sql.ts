// Runs an SQL statement over a server's socket.
import { asPostgres, BIN } from './postgres-files.ts';

/** Returns the result; throws if the statement fails. */
export function runSql(sockets: string, statement: string): string {
  return asPostgres(`${BIN}/psql`, '-XAtq', '-h', sockets, '-c', statement).trim();
}

// How a site sets up a database's servers, and reaches them.
import type { Database } from '../../common/database.ts';
import type { Driver } from './judging-client.ts';

/** A connection over a server's socket. */
export interface Session {
  /** Returns the first value of the answer, or an empty text. */
  ask(statement: string): Promise<string>;
  close(): void;
}

/** Each `folder` is the directory of one host's server, and other paths are relative to it. */
export interface ServerAccess {
  readonly database: Database;
  readonly driver: Driver;
  /** The file that begins with the id of the server's main process. */
  readonly idFile: string;
  /** Completes a host's files before its first start. Returns the directories that get disks of their own. */
  furnish(folder: string): readonly string[];
  /** Creates the tables and accounts for the conditions, on the first primary. */
  prepare?(folder: string): Promise<void>;
  /** With a user, the session is in the application's database. Default: an administrator. */
  connect(folder: string, user?: string): Promise<Session>;
  /** Removes the remains of conditions from the primary's data. */
  tidy?(session: Session): Promise<void>;
}

/** For the error event of a connection. A failure ends sessions, and a later statement reports that itself. */
export function expectLoss(): void {}

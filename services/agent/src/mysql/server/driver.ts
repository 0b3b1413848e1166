// The part of the driver mysql2 that a session uses. Tests put recorded answers in its place.
import { type ConnectionOptions, createConnection } from 'mysql2/promise';

export interface Driver {
  /** The server's number for this connection. */
  readonly id: number;
  /** Runs a statement and returns its result. Every value in a row comes as a text. */
  query(text: string): Promise<unknown>;
  /**
   * Calls `listener` when the connection ends or fails. It gets no error: the affected statement is rejected with that,
   * and an idle connection just ends.
   */
  onEnd(listener: () => void): void;
  close(): void;
}

export type Connect = (options: ConnectionOptions) => Promise<Driver>;

/** Opens a connection to a server with mysql2. Its queries return all values as text. */
export async function connectDriver(options: ConnectionOptions): Promise<Driver> {
  const connection = await createConnection({
    connectTimeout: 1_000,
    charset: 'utf8mb4_general_ci',
    // No server can make koi send a file.
    flags: ['-LOCAL_FILES'],
    disableEval: true,
    typeCast: (field) => field.string('utf8'),
    ...options,
  });
  return {
    id: connection.threadId,
    query: async (text) => (await connection.query(text))[0],
    onEnd(listener) {
      for (const event of ['error', 'end']) connection.on(event, listener);
    },
    close() {
      // Without a goodbye the server logs a warning. A host that has died never answers it.
      setTimeout(() => connection.destroy(), 200).unref();
      connection.end().catch(() => connection.destroy());
    },
  };
}

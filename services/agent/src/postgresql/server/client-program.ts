// Runs one of PostgreSQL's clients with a connection that may have secrets.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ProgramEnd, type ProgramOptions, runProgram } from '../../io/programs.ts';
import { type Connection, clientParametersOf } from '../core/connection-string.ts';

/**
 * Runs a client such as psql with the arguments `words`, and resolves with its outcome and output. Secrets in
 * `connection` are passed in the environment or a temporary service file, never on the command line.
 */
export async function runClient(
  program: string,
  words: readonly string[],
  connection: Connection,
  options: Pick<ProgramOptions, 'limit' | 'input'> = {},
): Promise<ProgramEnd> {
  const { words: more, environment, serviceFile } = clientParametersOf(connection);
  const run = (variables = {}) =>
    runProgram(program, [...words, ...more], {
      ...options,
      environment: { ...environment, ...variables },
    });
  if (serviceFile === undefined) return await run();
  const directory = await mkdtemp(join(tmpdir(), 'koi-connection-'));
  try {
    const file = join(directory, 'service');
    await writeFile(file, serviceFile, { mode: 0o600 });
    return await run({ PGSERVICEFILE: file });
  } finally {
    await rm(directory, { recursive: true });
  }
}

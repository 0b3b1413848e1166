// The writer for a PostgreSQL that a test has installed by the guides, with a table `row` of numbers.
import { Writer } from '../common/writer.ts';
import { BIN } from './postgres-files.ts';

export class SteadyWriter extends Writer {
  /** `enter`: the first words of a command that runs on the client's host. */
  constructor(enter: readonly string[], connection: string) {
    super({
      name: 'client',
      command: [...enter, `${BIN}/psql`, '-XAtqd', connection],
      reconnectAfter: 10,
      insert: (row) => `insert into row values (${row}) returning number;`,
    });
  }
}

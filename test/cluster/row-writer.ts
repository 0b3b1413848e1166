// Runs a database's client program, and lets it write one row after another. It starts the program again if it ends.
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Duration } from '@koi/lib/base/time';

const writeEvery: Duration = 10;
/** How soon a standby is asked again after a refusal. */
const askEvery: Duration = 25;

export interface RowWriting {
  /** The client program. It prints each row that is confirmed. */
  readonly command: readonly string[];
  readonly reconnectAfter: Duration;
  /** The errors after which the connection is of no use, although the client continues. */
  readonly fatal?: RegExp | undefined;
  insert(number: number): string;
  /** Each new connection has the next number. */
  confirmed(row: string, connection: number): void;
}

export class RowWriter {
  readonly #writing: RowWriting;
  #client: ChildProcess | undefined;
  #row = 0;
  #ended = false;

  constructor(writing: RowWriting) {
    this.#writing = writing;
    this.#connect(1);
  }

  end(): void {
    this.#ended = true;
    this.#client?.kill('SIGKILL');
  }

  #connect(connection: number): void {
    if (this.#ended) return;
    const { command, reconnectAfter, fatal, insert, confirmed } = this.#writing;
    const [program = '', ...parameters] = command;
    const client = spawn(program, parameters, { stdio: ['pipe', 'pipe', 'pipe'] });
    this.#client = client;
    client.stdin.on('error', () => {});
    const write = (): void => {
      this.#row += 1;
      client.stdin.write(`${insert(this.#row)};\n`);
    };
    createInterface({ input: client.stdout }).on('line', (row) => {
      confirmed(row, connection);
      setTimeout(write, writeEvery);
    });
    // One line for each refusal, such as that of a standby.
    createInterface({ input: client.stderr }).on('line', (line) => {
      if (fatal?.test(line)) client.kill('SIGKILL');
      else if (line.startsWith('ERROR')) setTimeout(write, askEvery);
    });
    client.once('exit', () => setTimeout(() => this.#connect(connection + 1), reconnectAfter));
    write();
  }
}

// Runs psql or pgbench against the pooler of its host.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { BIN } from '../postgresql/postgres-files.ts';

const LOGIN = {
  PGHOST: '127.0.0.1',
  PGPORT: '6432',
  PGUSER: 'app',
  PGPASSWORD: 'secret',
  PGDATABASE: 'postgres',
};

export class PooledClient {
  /** Its output and its errors so far. */
  output = '';
  /** Resolves with its exit code. */
  readonly ended: Promise<unknown>;
  readonly #child: ChildProcessWithoutNullStreams;

  constructor(enter: readonly string[], program: string, words: readonly string[]) {
    const [command = '', ...rest] = [...enter, `${BIN}/${program}`, ...words];
    this.#child = spawn(command, rest, { env: { ...process.env, ...LOGIN }, timeout: 3_600_000 });
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream.on('data', (data) => {
        this.output += data;
      });
    this.#child.stdin.on('error', (error) => {
      this.output += error.message;
    });
    this.ended = once(this.#child, 'close').then(([code]) => code);
  }

  type(line: string): this {
    this.#child.stdin.write(`${line}\n`);
    return this;
  }

  endInput(): this {
    this.#child.stdin.end();
    return this;
  }

  /** Tells pgbench that its time is over. Resolves with the transactions that it has committed, and its errors. */
  async finish(): Promise<{ readonly committed: number; readonly errors: readonly string[] }> {
    this.#child.kill('SIGALRM');
    const code = await this.ended;
    const errors = this.output
      .split('\n')
      .filter((line) => /error:|failed transactions: [1-9]/.test(line));
    const committed = Number(/actually processed: (\d+)/.exec(this.output)?.[1]);
    return {
      committed,
      errors: code === 0 || errors.length > 0 ? errors : [`exit code ${code}: ${this.output}`],
    };
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }
}

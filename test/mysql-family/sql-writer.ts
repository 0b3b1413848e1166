// A client that writes one row after another to a host's server, and records when each was confirmed. This shows
// exactly when each server accepts writes.
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Duration } from '@koi/lib/base/time';
import type { Confirmation } from '../bench/postgresql/host-writer.ts';
import type { TestNetwork } from '../cluster/test-network.ts';

const writeEvery: Duration = 10;
const askEvery: Duration = 25;
const connectEvery: Duration = 200;

/** The table and the user for these clients. */
export const ROWS = `create database shop; create table shop.deed (text varchar(40) primary key);
  create user app@'%' identified by 'app'; grant select, insert on shop.* to app@'%'`;

export class SqlWriter {
  readonly #host: string;
  readonly #command: readonly string[];
  readonly #confirmed: Confirmation[];
  #client: ChildProcess | undefined;
  #row = 0;
  #connection = 0;
  #ended = false;

  /** All writers of a cluster add their rows to `confirmed`. */
  constructor(client: string, network: TestNetwork, host: string, confirmed: Confirmation[]) {
    const options = [
      '--no-defaults',
      '-uapp',
      '-papp',
      '-h',
      network.addressOf(host),
      '--connect-timeout=2',
    ];
    const output = ['--unbuffered', '--force', '--skip-reconnect', '-NB', 'shop'];
    this.#host = host;
    this.#command = [...network.enter(host), client, ...options, ...output];
    this.#confirmed = confirmed;
    this.#connect();
  }

  end(): void {
    this.#ended = true;
    this.#client?.kill('SIGKILL');
  }

  #connect(): void {
    const [command = '', ...parameters] = this.#command;
    const client = spawn(command, parameters, { stdio: ['pipe', 'pipe', 'pipe'] });
    this.#client = client;
    this.#connection += 1;
    const connection = this.#connection;
    client.stdin.on('error', () => {});
    const write = (): void => {
      this.#row += 1;
      const row = `${this.#host}${this.#row}`;
      // A refused or interrupted INSERT has no row count.
      client.stdin.write(
        `insert into deed values ('${row}'); select '${row}' from dual where row_count() = 1;\n`,
      );
    };
    createInterface({ input: client.stdout }).on('line', (row) => {
      this.#confirmed.push({ host: this.#host, connection, row, at: performance.now() });
      setTimeout(write, writeEvery);
    });
    createInterface({ input: client.stderr }).on('line', (line) => {
      // Only a server that refuses writes keeps the connection.
      if (line.startsWith('ERROR 1290 ')) setTimeout(write, askEvery);
      else if (line.startsWith('ERROR ')) client.kill('SIGKILL');
    });
    client.once('exit', () => {
      if (!this.#ended) setTimeout(() => this.#connect(), connectEvery);
    });
    write();
  }
}

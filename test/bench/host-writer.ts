// A client on each host that writes one row after another to the host's own database server, and records when each
// was confirmed. This shows exactly when each server accepts writes, without the time that a client needs to find the
// primary.
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { TestNetwork } from '../cluster/test-network.ts';

const writeEvery: Duration = 10;
/**
 * How soon a standby is asked again after a refusal, and how soon the client reconnects to a server that does not
 * answer.
 */
const askEvery: Duration = 25;
const connectEvery: Duration = 200;

/** A confirmed row. */
export interface Confirmation {
  readonly host: string;
  /** The number of the client's connection to this host; each new connection has the next number. */
  readonly connection: number;
  readonly row: string;
  readonly at: Instant;
}

/** The client program of a database. It prints each row that is confirmed. */
export interface WritingClient {
  commandFor(address: string): readonly string[];
  insert(row: string): string;
  /** The errors after which the connection is of no use, although the client continues. */
  readonly fatal?: RegExp;
}

export class HostWriter {
  readonly #kind: WritingClient;
  readonly #host: string;
  readonly #command: readonly string[];
  readonly #confirmed: Confirmation[];
  #client: ChildProcess | undefined;
  #row = 0;
  #connection = 0;
  #ended = false;

  /** All writers of a cluster add their rows to `confirmed`. */
  constructor(kind: WritingClient, network: TestNetwork, host: string, confirmed: Confirmation[]) {
    this.#kind = kind;
    this.#host = host;
    this.#command = [...network.enter(host), ...kind.commandFor(network.addressOf(host))];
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
      client.stdin.write(`${this.#kind.insert(`${this.#host}${this.#row}`)};\n`);
    };
    createInterface({ input: client.stdout }).on('line', (row) => {
      this.#confirmed.push({ host: this.#host, connection, row, at: performance.now() });
      setTimeout(write, writeEvery);
    });
    // One line for each refusal, such as that of a standby.
    createInterface({ input: client.stderr }).on('line', (line) => {
      if (this.#kind.fatal?.test(line)) client.kill('SIGKILL');
      else if (line.startsWith('ERROR')) setTimeout(write, askEvery);
    });
    client.once('exit', () => {
      if (!this.#ended) setTimeout(() => this.#connect(), connectEvery);
    });
    write();
  }
}

/** Waits for a row that was confirmed after `since` and that `counts` accepts. */
export async function untilConfirmed(
  confirmed: readonly Confirmation[],
  since: Instant,
  patience: Duration,
  counts: (one: Confirmation) => boolean = () => true,
): Promise<Confirmation> {
  const deadline = performance.now() + patience;
  while (performance.now() < deadline) {
    const first = confirmed.find((one) => one.at > since && counts(one));
    if (first !== undefined) return first;
    await sleep(5);
  }
  throw new Error(`no row was confirmed within ${patience} ms`);
}

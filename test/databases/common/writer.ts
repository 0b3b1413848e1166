// The application of all tests with a database. Its clients write one numbered row after another, and it records which
// server has confirmed each, and when.
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Duration, Instant } from '@koi/lib/base/time';
import { until, WAIT_MAX } from '@koi/lib/base/until.fixture';
import { type Confirmation, longestPause } from './confirmations.ts';

const WRITE_EVERY: Duration = 10;
/** How soon a standby is asked again after a refusal. */
const ASK_EVERY: Duration = 25;
const RECONNECT_AFTER: Duration = 200;

/** A database's client program. It is started again if it ends. */
export interface Client {
  /** The host of its server, unless it has `hosts`. */
  readonly name: string;
  /** For a confirmed row it prints OK, ROW or ROW|ADDRESS. */
  readonly command: readonly string[];
  /** By the address that it prints. */
  readonly hosts?: ReadonlyMap<string, string>;
  /** The errors after which the connection is of no use, although the program continues. */
  readonly fatal?: RegExp;
  readonly reconnectAfter?: Duration;
  /** The pause between two statements, if the usual pace takes too much CPU time. */
  readonly pause?: Duration;
  /** Gets each error, also a standby's refusal. */
  onError?(line: string): void;
  onEnd?(): void;
  insert(row: string): string;
}

/** Several writers may share a table. */
let lastRow = 0;

export class Writer {
  readonly confirmed: Confirmation[] = [];
  readonly #running = new Set<ChildProcess>();
  #connections = 0;
  #streaks = 0;
  #hasEnded = false;

  constructor(...clients: readonly Client[]) {
    this.add(...clients);
  }

  add(...clients: readonly Client[]): void {
    for (const client of clients) this.#connect(client);
  }

  /** Waits for the first such row that is confirmed after a moment. */
  untilRow(
    counts: (one: Confirmation) => boolean = () => true,
    since = performance.now(),
    limit = WAIT_MAX,
  ): Promise<Confirmation> {
    const look = () => this.confirmed.find((one) => one.at > since && counts(one));
    return until(look, { what: `a row is confirmed: ${counts}`, limit });
  }

  /** Waits for more rows than can have been on their way at that moment. */
  async untilWrites(since = performance.now(), limit = WAIT_MAX): Promise<void> {
    const look = () => (this.confirmed.at(-20)?.at ?? since) > since;
    await until(look, { what: 'rows are confirmed', limit });
  }

  /** The longest time without a confirmed row, from the last one before a moment. */
  gapSince(moment: Instant): Duration {
    const first = this.confirmed.findLast(({ at }) => at <= moment) ?? this.confirmed[0];
    return longestPause(this.confirmed, first?.at ?? moment);
  }

  /** The confirmed rows that are not among these. */
  missingIn(rows: readonly string[]): readonly Confirmation[] {
    const present = new Set(rows);
    return this.confirmed.filter(({ row }) => !present.has(`${row}`));
  }

  end(): void {
    this.#hasEnded = true;
    for (const child of this.#running) child.kill('SIGKILL');
  }

  #connect(client: Client): void {
    if (this.#hasEnded) return;
    const [program = '', ...words] = client.command;
    const child = spawn(program, words);
    this.#running.add(child);
    const connection = ++this.#connections;
    let streak = ++this.#streaks;
    let sent = { row: 0, sentAt: 0 };
    const write = (): void => {
      sent = { row: ++lastRow, sentAt: performance.now() };
      child.stdin.write(`${client.insert(`${sent.row}`)}\n`);
    };
    const read = (line: string): void => {
      const [answer, address = ''] = line.split('|');
      if (answer === 'OK' || answer === `${sent.row}`) {
        const host = client.hosts?.get(address) ?? client.name;
        const at = performance.now();
        this.confirmed.push({ ...sent, client: client.name, host, connection, streak, at });
        setTimeout(write, client.pause ?? WRITE_EVERY);
      } else if (client.fatal?.test(line)) {
        client.onError?.(line);
        child.kill('SIGKILL');
      } else if (/^(ERROR|READONLY)/.test(line)) {
        client.onError?.(line);
        streak = ++this.#streaks;
        setTimeout(write, client.pause ?? ASK_EVERY);
      }
    };
    for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', read);
    // The program may end at any time.
    child.stdin.on('error', () => {});
    child.once('exit', () => {
      this.#running.delete(child);
      if (!this.#hasEnded) client.onEnd?.();
      setTimeout(() => this.#connect(client), client.reconnectAfter ?? RECONNECT_AFTER);
    });
    write();
  }
}

// Asks the PostgreSQL servers of all running guests again and again whether they take writes.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Answer, QUESTION, WritableVerdict } from '../daemons/cluster/writable-verdict.ts';
import { BIN } from '../databases/postgresql/postgres-files.ts';
import type { GuestCluster } from './guest-cluster.ts';

const LOOKS_MAX = 100_000;

export class WritableWatch {
  readonly #guests: GuestCluster;
  readonly #verdict = new WritableVerdict();
  readonly #watching: Promise<void>;
  #hasEnded = false;

  constructor(guests: GuestCluster) {
    this.#guests = guests;
    this.#watching = this.#watch();
  }

  get faults(): readonly string[] {
    return this.#verdict.faults;
  }

  /** Shows that the watch still works: a server that it cannot reach looks like one that is down. */
  async untilSees(primary: string): Promise<void> {
    await this.#guests.untilTrue(
      `the watch sees that ${primary} takes writes`,
      async () => this.#verdict.writable.includes(primary) || undefined,
    );
  }

  async end(): Promise<void> {
    this.#hasEnded = true;
    await this.#watching;
  }

  async #watch(): Promise<void> {
    for (let look = 0; look < LOOKS_MAX && !this.#hasEnded; look += 1) {
      // A host without power would delay each look at the others.
      const answers = this.#guests.running.map(
        async ({ name }) => [name, await this.#ask(name)] as const,
      );
      this.#verdict.add(new Map(await Promise.all(answers)), new Date().toISOString());
      await sleep(300);
    }
  }

  async #ask(host: string): Promise<Answer> {
    const { network } = this.#guests;
    const place = `host=${network.addressOf(host)} user=app dbname=postgres connect_timeout=2 sslmode=disable`;
    const [command = '', ...words] = [
      ...network.enter('client'),
      ...[`${BIN}/psql`, '-XAtc', QUESTION, place],
    ];
    const psql = spawn(command, words, {
      env: { ...process.env, LC_ALL: 'C' },
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: 3_000,
    });
    const [out, err] = await Promise.all([
      text(psql.stdout),
      text(psql.stderr),
      once(psql, 'exit'),
    ]);
    return { out, err, isOverdue: psql.killed };
  }
}

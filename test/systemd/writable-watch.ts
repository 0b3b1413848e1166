// Asks all PostgreSQL servers again and again whether they take writes, and notes when two do at the same time.
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TestNetwork } from '../cluster/test-network.ts';
import { BIN } from '../postgresql/postgres-files.ts';
import { guestNames } from './guest-cluster.ts';

const LOOKS_MAX = 100_000;

export class WritableWatch {
  readonly overlaps: string[] = [];
  readonly #network: TestNetwork;
  #hasEnded = false;

  constructor(network: TestNetwork) {
    this.#network = network;
    void this.#watch();
  }

  end(): void {
    this.#hasEnded = true;
  }

  async #watch(): Promise<void> {
    let before: readonly string[] = [];
    for (let look = 0; look < LOOKS_MAX && !this.#hasEnded; look += 1) {
      const answers = await Promise.all(guestNames.map((name) => this.#isWritable(name)));
      const writable = guestNames.filter((_, index) => answers[index]);
      // The answers of one look are not of the same instant, and a switchover may lie between them.
      if (writable.filter((name) => before.includes(name)).length > 1)
        this.overlaps.push(`${new Date().toISOString()}: ${writable.join(' and ')} take writes`);
      before = writable;
      await sleep(300);
    }
  }

  async #isWritable(host: string): Promise<boolean> {
    const place = `host=${this.#network.addressOf(host)} user=app dbname=postgres connect_timeout=2 sslmode=disable`;
    const [command = '', ...words] = [
      ...this.#network.enter('client'),
      ...[`${BIN}/psql`, '-XAtc', 'select pg_is_in_recovery()', place],
    ];
    const { stdout } = spawn(command, words, {
      stdio: ['ignore', 'pipe', 'ignore'],
      timeout: 3_000,
    });
    return (await text(stdout)).trim() === 'f';
  }
}

// A client that writes row after row to the server that accepts them, and records when each one was confirmed.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';
import { RowWriter } from '../cluster/row-writer.ts';
import { BIN } from './postgres-files.ts';

const reconnectAfter: Duration = 10;

export class SteadyWriter {
  /** The confirmed rows, and when each was confirmed. */
  readonly confirmed: { readonly row: number; readonly at: Instant }[] = [];
  readonly #writer: RowWriter;

  /** `enter`: the first words of a command that runs on the client's host. */
  constructor(enter: readonly string[], connection: string) {
    this.#writer = new RowWriter({
      command: [...enter, `${BIN}/psql`, '-XAtqd', connection],
      reconnectAfter,
      insert: (number) => `insert into row values (${number}) returning number`,
      confirmed: (row) => this.confirmed.push({ row: Number(row), at: performance.now() }),
    });
  }

  /** The longest time without a confirmed row since a moment, up to the last one. */
  gapSince(moment: Instant): Duration {
    const times = this.confirmed.map(({ at }) => at);
    const first = times.findLastIndex((at) => at <= moment);
    const gaps = times
      .slice(Math.max(0, first))
      .map((at, index, all) => (all[index + 1] ?? at) - at);
    return Math.max(0, ...gaps);
  }

  /** Waits for rows that were confirmed after a moment. */
  async untilWrites(since: Instant, patience: Duration, count = 20): Promise<void> {
    const deadline = performance.now() + patience;
    while (this.confirmed.filter(({ at }) => at > since).length < count) {
      if (performance.now() > deadline) throw new Error('no row is confirmed any more');
      await sleep(20);
    }
  }

  end(): void {
    this.#writer.end();
  }
}

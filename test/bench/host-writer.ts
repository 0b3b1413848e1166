// A client on each host that writes one row after another to the host's own database server, and records when each
// was confirmed. This shows exactly when each server accepts writes, without the time that a client needs to find the
// primary.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration, Instant } from '@koi/lib/base/time';
import { RowWriter } from '../cluster/row-writer.ts';
import type { TestNetwork } from '../cluster/test-network.ts';

/** How soon the client reconnects to a server that does not answer. */
const reconnectAfter: Duration = 200;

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

export class HostWriter extends RowWriter {
  /** All writers of a cluster add their rows to `confirmed`. */
  constructor(kind: WritingClient, network: TestNetwork, host: string, confirmed: Confirmation[]) {
    super({
      command: [...network.enter(host), ...kind.commandFor(network.addressOf(host))],
      reconnectAfter,
      fatal: kind.fatal,
      insert: (number) => kind.insert(`${host}${number}`),
      confirmed: (row, connection) =>
        confirmed.push({ host, connection, row, at: performance.now() }),
    });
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

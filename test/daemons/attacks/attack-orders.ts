// The interface of the attack programs: the options that each gets on its command line, and the counts that it
// prints at its end.
import { readFileSync } from 'node:fs';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { TestTls } from '../cluster/test-pki.ts';
import type { Shown, Target } from './raw-caller.ts';

/** The program's only argument, as JSON. */
export interface AttackOrders {
  readonly cluster: string;
  readonly target: Target;
  /** The duration of the attack in milliseconds. */
  readonly lasts: Duration;
  /** The certificates of a runner and of an administrator, both named `mallory`. */
  readonly runner: TestTls;
  readonly admin: TestTls;
}

/** How often the attack did each thing, by name. */
export type AttackCounts = Record<string, number>;

/** What the code of an attack gets. */
export interface Attack {
  readonly orders: AttackOrders;
  /** When the attack has to end, by `performance.now()`. */
  readonly end: Instant;
  readonly counts: AttackCounts;
  count(what: string): void;
}

/** Runs an attack for the given time, prints its counts and ends the process. */
export async function attack(program: (attack: Attack) => Promise<void>): Promise<void> {
  const orders: AttackOrders = JSON.parse(process.argv[2] ?? '');
  const counts: AttackCounts = {};
  const count = (what: string) => {
    counts[what] = (counts[what] ?? 0) + 1;
  };
  // The process ends on time even if a part of the attack hangs.
  const over = () => {
    process.stdout.write(`${JSON.stringify(counts)}\n`, () => process.exit(0));
  };
  setTimeout(over, orders.lasts + 500);
  await program({ orders, end: performance.now() + orders.lasts, counts, count });
  over();
}

/** Reads the files of a certificate. */
export function shownOf(files: TestTls): Shown {
  return {
    ca: readFileSync(files.ca),
    cert: readFileSync(files.certificate),
    key: readFileSync(files.key),
  };
}

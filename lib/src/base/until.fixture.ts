// Lets a test wait for a condition. The wait has a limit, since ava notices a test that hangs only when all other
// files are done, and cannot say where it hangs.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from './time.ts';

interface Patience {
  readonly limit?: Duration;
  /** The pause between two looks. */
  readonly every?: Duration;
}

/** Throws if the condition does not hold in time. The error quotes its code. */
export async function until(
  holds: () => boolean | Promise<boolean>,
  { limit = 20_000, every = 5 }: Patience = {},
): Promise<void> {
  const deadline = performance.now() + limit;
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`not within ${limit} ms: ${holds}`);
    await sleep(every);
  }
}

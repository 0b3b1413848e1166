// The one way in which a test waits for a condition. The wait has a limit, since ava notices a test that hangs only
// when all other files are done, and cannot say where it hangs.
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from './time.ts';

/** Enough for a copy of a database on a busy machine. A wait shows that something happens, not how fast. */
export const WAIT_MAX: Duration = 120_000;

export interface Wait {
  /** Words that can follow "until". Default: the code of the condition. */
  readonly what?: string;
  /** For longer work, or if the condition would come true later for another reason. */
  readonly limit?: Duration;
  /** The pause between two looks. 0: one turn of the event loop. */
  readonly every?: Duration;
  /** Describes the last state, for the error. */
  readonly explain?: () => string;
}

export class WaitError extends Error {}

type NotYet = false | undefined;
export type Look<Found> = () => Found | NotYet | Promise<Found | NotYet>;

/** Returns the first result that is neither false nor undefined. Throws a WaitError if none comes in time. */
export async function until<Found>(
  look: Look<Found>,
  { what = String(look), limit = WAIT_MAX, every = 5, explain }: Wait = {},
): Promise<Found> {
  const deadline = performance.now() + limit;
  for (;;) {
    // Read before the look, so that a test that has stood still looks once more.
    const isLast = performance.now() > deadline;
    const found = await look();
    if (found !== false && found !== undefined) return found;
    if (isLast) break;
    await (every === 0 ? setImmediate() : sleep(every));
  }
  throw new WaitError(`waited ${limit} ms in vain until ${what}\n${explain?.() ?? ''}`.trimEnd());
}

/** For the `catch` of a wait whose condition need not come true. */
export function ignoreTimeout(error: unknown): undefined {
  if (!(error instanceof WaitError)) throw error;
}

// Helpers for tests of the elector's I/O: a clock and a silent log.

import type { SentenceLog } from '@koi/lib/log/log-throttle';
import { createClock } from '@koi/lib/loop/clock';
import type { RefusalLog } from '@koi/lib/server/refusal-log';

export const clock = createClock();

/** The limit of every wait in a test, in milliseconds. */
export const WAIT_MAX = 10_000;

/** A log that only collects its sentences. */
export function quietLog(): {
  log: SentenceLog;
  refusals: Pick<RefusalLog, 'note'>;
  said: string[];
} {
  const said: string[] = [];
  const say = (sentence: string) => void said.push(sentence);
  const log = { info: say, warn: say, error: say };
  const refusals = { note: (_peer: string, reason: string) => void said.push(reason) };
  return { log, refusals, said };
}

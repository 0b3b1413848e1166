// Tests how long a look waits for a Redis server whose process stands still (T6).
import test from 'ava';
import { timeoutDuringStall } from './stalled-server.ts';

const ROWS = [
  ['a short stall gets a whole look', 'status', '', 2_000, 1_000],
  ['the last look ends at the limit', 'status', '', 3_700, 320],
  ['a later status asks again', 'status', '', 4_100, 1_000],
  ['the script failed does not wait again', 'failed', '', 4_100, 0],
  ['nor does the stop after that', 'stop', 'failure', 4_100, 0],
  ["a stop after another service's failure waits", 'stop', 'failure', 500, 1_000],
  ['a planned stop waits', 'stop', 'planned', 4_100, 1_000],
] as const;

for (const [title, action, reason, stalledFor, timeout] of ROWS) {
  test(`Redis, T6, a stalled server: ${title}`, (t) => {
    t.is(timeoutDuringStall({ action, reason }, stalledFor, 1_000), timeout);
  });
}

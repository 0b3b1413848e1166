// Tests which time counts against a standby that has not been compared (T5).
import test from 'ava';
import { NO_WAIT, waitAfter } from './comparison-wait.ts';

/** A character for each second: a look with a primary (p), without one (-), with a comparison (c), or no look. */
const ROWS: readonly (readonly [title: string, looks: string, seconds: number])[] = [
  ['counts from the first look with a primary', '--pppp', 3],
  ['starts again with each comparison', 'ppppcpp', 2],
  ['stands still while the primary is down', 'cpp------', 2],
  ['continues when the primary is back', 'cpp---pp', 3],
  ['leaves out most of a time without looks', `c${' '.repeat(90)}p`, 5],
];

for (const [title, looks, seconds] of ROWS) {
  test(`T5: the wait for a comparison ${title}`, (t) => {
    let wait = NO_WAIT;
    for (const [second, look] of [...looks].entries()) {
      const now = second * 1_000;
      const madeAt = look === 'c' ? now : wait.madeAt;
      if (look !== ' ') wait = waitAfter(wait, { madeAt, hasPrimary: look !== '-' }, now);
    }
    t.is(wait.time, seconds * 1_000);
  });
}

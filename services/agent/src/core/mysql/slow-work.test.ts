// Tables of what makes a takeover or a switchover slow.
import test from 'ava';
import { obstacleToDemotion, workOf } from './slow-work.ts';

for (const [title, changes, durations] of [
  ['executes a long statement', {}, [9_000]],
  ['waits for a backup', { isBlocked: true }, []],
  ['has half of a large transaction', { isComplete: false, rows: 500_000n }, [10_000]],
  ['has changed nothing yet', { isComplete: false }, []],
] as const) {
  test(`the work of a standby that ${title}`, (t) => {
    const work = workOf({
      lasted: 9_000,
      isComplete: true,
      rows: 0n,
      isBlocked: false,
      ...changes,
    });
    t.deepEqual(
      work.map(({ duration }) => duration),
      [...durations],
    );
  });
}

for (const [title, rows, commitsWait, obstacle] of [
  ['small transactions', 5_000n, false, /^none$/],
  ['a large transaction', 900_000n, false, /^connection 7 has changed 900000 rows/],
  ['commits that wait', 1n, true, /wait for a standby/],
] as const) {
  test(`the obstacle to a demotion with ${title}`, (t) => {
    t.regex(obstacleToDemotion([{ id: 7n, rows }], commitsWait) ?? 'none', obstacle);
  });
}

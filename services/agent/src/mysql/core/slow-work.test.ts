// Tables of what makes a takeover or a switchover slow.
import test from 'ava';
import {
  estimateTakeoverWork,
  mayBeWriting,
  obstacleToDemotion,
  slowCommits,
} from './slow-work.ts';

for (const [title, changes, durations] of [
  ['executes a long statement', {}, [9_000]],
  ['waits for a backup', { isBlocked: true }, []],
  ['has half of a large transaction', { isComplete: false, rows: 500_000n }, [10_000]],
  ['has changed nothing yet', { isComplete: false }, []],
] as const) {
  test(`the work of a standby that ${title}`, (t) => {
    const work = estimateTakeoverWork({
      lasted: 9_000,
      isComplete: true,
      rows: 0n,
      isBlocked: false,
      threads: [],
      ...changes,
    });
    t.deepEqual(
      work.map(({ duration }) => duration),
      [...durations],
    );
  });
}

for (const [info, rows, text] of [
  ["UPDATE `shop`.`log` SET secret = 'x'", 900n, /^it is scanning the table shop\.log for each/],
  ['delete from log', 900n, /^it is scanning the table log for each/],
  ['update one join other using (id) set n = 1', 900n, /^it is scanning a table for each/],
  ['update keyed set n = 1', 400_000n, /^it is executing a long statement/],
] as const) {
  test(`the text for a standby that has found ${rows} rows of ${info}`, (t) => {
    const threads = [{ state: 'Update_rows_log_event::find_row()', info }];
    const [work] = estimateTakeoverWork({
      lasted: 9_000,
      isComplete: true,
      rows,
      isBlocked: false,
      threads,
    });
    t.regex(work?.text ?? '', text);
  });
}

for (const [title, rows, commitsWait, obstacle] of [
  ['small transactions', 5_000n, false, /^none$/],
  ['a large transaction', 900_000n, false, /^connection 7 has changed 900000 rows/],
  ['commits that wait', 1n, true, /waiting for a standby/],
] as const) {
  test(`the obstacle to a demotion with ${title}`, (t) => {
    t.regex(obstacleToDemotion([{ id: 7n, rows }], commitsWait) ?? 'none', obstacle);
  });
}

test('a demotion waits for the commits that are slow at its start, and for no later ones', (t) => {
  const commit = (id: bigint, time: bigint) => ({ id, time, state: 'waiting for handler commit' });
  const first = slowCommits([
    commit(1n, 2n),
    commit(2n, 0n),
    { id: 3n, time: 9n, state: 'update' },
  ]);
  t.deepEqual(first, [1n]);
  t.deepEqual(slowCommits([commit(1n, 5n), commit(2n, 3n)], first), [1n]);
  t.deepEqual(slowCommits([commit(1n, 0n), commit(2n, 3n)], first), []);
});

test('a demotion waits for no reader, and for no write that read_only holds back', (t) => {
  for (const info of ['', '/* report */ (SELECT 1)']) t.false(mayBeWriting({ info, state: '' }));
  const info = '/* job */ update page set seen = 1';
  t.false(mayBeWriting({ info, state: 'Waiting for backup lock' }));
  t.true(mayBeWriting({ info, state: 'Waiting for table level lock' }));
});

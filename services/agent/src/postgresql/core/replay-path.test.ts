// Tests which timeline a replay ends in, whatever else lies in pg_wal.
import test from 'ava';
import { placesOfRedo } from './checkpoint-record.ts';
import { abandonedAt, runningTimeline, timelinesAhead, type WalFiles } from './replay-path.ts';
import { SKIPPED_HISTORY } from './wal-names.ts';

const FORK = '3\t0/5000\tpromoted\n';
const at = (offset: bigint, history = 3) => ({ history, offset });

/** `histories` are those of the timelines from 4 on. */
function files(histories: readonly (string | undefined)[], withWal = [3, 4, 5]): WalFiles {
  return {
    historyOf: (one) => histories[one - 4],
    hasSegment: ({ history }) => withWal.includes(history),
  };
}

for (const [title, wal, expected] of [
  ['segments without a history file', files([]), 3],
  ['a history file without WAL', files([FORK], [3]), 3],
  ['segments of a skipped number', files([SKIPPED_HISTORY]), 3],
  ['a fork that the data have passed', files(['3\t0/3000\tpromoted\n']), 3],
  ['a fork from another timeline', files(['2\t0/5000\tpromoted\n']), 3],
  ['a gap in the history files', files([undefined, FORK]), 3],
  ['the next timeline', files([FORK]), 4],
  ['a timeline after a skipped one', files([SKIPPED_HISTORY, FORK]), 5],
  ['WAL of the first of two timelines', files([FORK, `${FORK}4\t0/5800\tpromoted\n`], [4]), 4],
] as const) {
  test(`D3: with ${title}, a replay in timeline 3 ends in ${expected}`, (t) => {
    const reached = at(0x4000n);
    t.is((timelinesAhead(reached, wal)[0] ?? reached).history, expected);
    t.is(runningTimeline({ reached, streamed: undefined, end: 0x6000n }, wal), expected);
  });
}

test('D3: a running standby is not in a timeline whose fork it has not crossed, or has streamed past', (t) => {
  const timeline = (streamed: bigint, end: bigint) =>
    runningTimeline({ reached: at(0x4000n), streamed: at(streamed), end }, files([FORK]));
  t.is(timeline(0x5000n, 0x5000n), 3);
  t.is(timeline(0x5000n, 0x6000n), 4);
  t.is(timeline(0x5008n, 0x6000n), 3);
});

test("a timeline is abandoned only if it was begun, and the primary's history leaves it out", (t) => {
  const found = (...histories: string[]) => abandonedAt(at(0x5000n), 5, files(histories));
  t.is(found(FORK, FORK), 4);
  t.is(found('3\t0/7000\tpromoted\n', FORK), 4);
  t.is(found(FORK, `${FORK}4\t0/6000\tpromoted\n`), undefined);
  t.is(found(SKIPPED_HISTORY, FORK), undefined);
  t.is(found(FORK), undefined);
  t.is(abandonedAt(at(0x5000n), 3, files([FORK])), 4);
});

test('a standby that lags behind the fork does not wait for an abandoned timeline', (t) => {
  t.is(abandonedAt(at(0x4000n), 5, files([FORK, FORK])), undefined);
});

test("a checkpoint's REDO position is found beyond the header of a page or a segment", (t) => {
  const layout = {
    timeline: 4,
    forks: [at(0x2000100n)],
    segmentBytes: 0x1000000n,
    pageBytes: 0x2000n,
  };
  const ends = (record: bigint) =>
    [0, 7].map((index) => Object.values(placesOfRedo(record, layout)[index] ?? {}).join(' '));
  const [first, second] = ['000000030000000000000001', '000000040000000000000002'];
  t.deepEqual(ends(0x1000028n), [`${first} 66`, `${first} 73`]);
  t.deepEqual(ends(0x1001fe0n), [`${first} 8186`, `${first} 8217`]);
  t.deepEqual(ends(0x1ffffe0n), [`${first} 16777210`, `${second} 41`]);
});

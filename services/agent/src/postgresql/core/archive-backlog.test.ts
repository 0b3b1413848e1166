// Tests which WAL a host keeps and archives for earlier primaries.
import test from 'ava';
import {
  archiveNeedsFrom,
  type BacklogNotes,
  filesOnHistory,
  inheritedFiles,
  isInheritanceDue,
  notesAfterLogin,
  notesAfterPromotion,
  type ReportedBacklog,
} from './archive-backlog.ts';
import { historyName, segmentName } from './wal-names.ts';

const BYTES = 16n << 20n;
const segment = (timeline: number, number: number) => segmentName(timeline, BigInt(number), BYTES);

/** Timeline 1 ends within segment 5, and timeline 3 at the first byte of segment 7. */
const HISTORY = {
  forks: [
    { history: 1, offset: 5n * BYTES + 40n },
    { history: 3, offset: 7n * BYTES },
  ],
  segmentBytes: BYTES,
};
const FOLLOWING = { toldBy: 'a', unarchived: segment(1, 3), histories: [] };
const FAILOVER = { isPlanned: false, wasPrimary: false, hasBacklog: false };
const OLD_PRIMARY = { isMaster: false, isStandby: true };

function hearing(notes: BacklogNotes, told: Partial<ReportedBacklog>, now = 0): BacklogNotes {
  const usual = { host: 'a', isMaster: true, isStandby: false, unarchived: null, histories: [] };
  return { ...notes, ...notesAfterLogin(notes, { ...usual, ...told }, now) };
}

test('a standby keeps what its master has not archived, and everything until it knows that', (t) => {
  const keptAfter = (told: Partial<ReportedBacklog>) =>
    archiveNeedsFrom(hearing(FOLLOWING, told), true, BYTES);
  t.is(archiveNeedsFrom({}, true, BYTES), 0n);
  t.is(archiveNeedsFrom({}, false, BYTES), undefined);
  t.is(keptAfter({ unarchived: segment(1, 4) }), 4n * BYTES);
  t.is(keptAfter({}), undefined, 'the master archives nothing');
  t.is(keptAfter({ isMaster: false }), 3n * BYTES);
  t.is(keptAfter({ isStandby: true }), 3n * BYTES);
  t.is(keptAfter({ unarchived: segment(3, 5), histories: [historyName(3)] }), 3n * BYTES);
});

test('after a failover the backlog is inherited at once, and kept until then', (t) => {
  const notes = notesAfterPromotion(FOLLOWING, FAILOVER, 0);
  t.true(isInheritanceDue(notes, 0));
  t.is(archiveNeedsFrom(notes, false, BYTES), 3n * BYTES);
  t.is(notesAfterPromotion(notes, FAILOVER, 0).inherited, segment(1, 3), 'a second attempt');
  t.is(notesAfterPromotion({}, FAILOVER, 0).inherited, '', 'after a boot');
  t.is(notesAfterPromotion({}, { ...FAILOVER, wasPrimary: true }, 0).inherited, undefined);
  const interrupted = { ...FAILOVER, wasPrimary: true, hasBacklog: true };
  t.is(notesAfterPromotion({}, interrupted, 0).inherited, '', 'a boot before it was queued');
  t.is(notesAfterPromotion({ toldBy: 'a' }, FAILOVER, 0).inherited, undefined);
});

test('after a switchover it is inherited only if the old primary makes no progress', (t) => {
  const notes = notesAfterPromotion(FOLLOWING, { ...FAILOVER, isPlanned: true }, 0);
  const isDueAfter = (told: Partial<ReportedBacklog>) =>
    isInheritanceDue(hearing(notes, { ...OLD_PRIMARY, ...told }, 30_000), 61_000);
  t.false(isInheritanceDue(notes, 59_000));
  t.true(isDueAfter({ host: 'c' }));
  t.true(isDueAfter({ unarchived: segment(1, 3) }));
  t.false(isDueAfter({ unarchived: segment(1, 4) }));
  t.false(isDueAfter({}));
});

test('the inherited files lead through all timelines, without the incomplete segment of a fork', (t) => {
  const wanted = [historyName(3), segment(1, 4), segment(3, 5), segment(3, 6)];
  const names = [...wanted, segment(1, 5), segment(3, 7), segment(4, 7), historyName(4)];
  const histories = [historyName(3)];
  t.deepEqual(inheritedFiles({ inherited: segment(1, 3), histories }, names, HISTORY), {
    present: wanted,
    missing: [segment(1, 3)],
  });
  t.deepEqual(inheritedFiles({ inherited: '' }, names, HISTORY), {
    present: wanted,
    missing: [],
  });
  t.deepEqual(filesOnHistory([...names, `${segment(1, 4)}.partial`], HISTORY), wanted);
  t.deepEqual(filesOnHistory(histories, HISTORY), histories, 'of a very short timeline');
});

test('a standby without notes keeps the backlog of a new primary', (t) => {
  const told = { unarchived: segment(3, 5), histories: [historyName(3)] };
  t.deepEqual(hearing({}, told), { toldBy: 'a', ...told });
  t.is(archiveNeedsFrom(hearing({}, told), true, BYTES), 5n * BYTES);
});

test('a primary that has inherited an unknown backlog keeps all WAL', (t) => {
  t.is(archiveNeedsFrom({ inherited: '' }, false, BYTES), 0n);
  t.is(archiveNeedsFrom({ inherited: segment(1, 3) }, false, BYTES), 3n * BYTES);
});

test('after a boot, the stored name tells which unarchived segments a new primary lacks', (t) => {
  const names = [segment(1, 4), segment(3, 5), segment(3, 6)];
  const missing = (inherited: string, stored: string) =>
    inheritedFiles({ inherited }, names, HISTORY, stored).missing;
  t.deepEqual(missing('', segment(1, 2)), [segment(1, 2), segment(1, 3)]);
  t.deepEqual(missing('', segment(3, 5)), []);
  t.deepEqual(missing(segment(1, 4), segment(1, 2)), [], 'the notes are newer');
});

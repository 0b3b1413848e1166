// Tests when the master offers a change, and how a standby tells its own writes from those of others.
import test from 'ava';
import { type Change, ChangeLog, PATHS_MAX } from './change-log.ts';
import { ForeignChanges } from './foreign-changes.ts';

const FIRST = 100;
const NONE = { entries: [], trees: [], removed: [] };

const written = (path: string): Change => ({ path, kind: 'file', wasDirectory: false, bytes: 7 });
const removed = (path: string): Change => ({ ...written(path), kind: 'nothing', bytes: 0 });

function logOf(...changes: readonly Change[]): ChangeLog {
  const log = new ChangeLog(FIRST, 0);
  for (const change of changes) log.note(change, 0);
  return log;
}

function offeredAt(log: ChangeLog, now: number, shrinking: readonly string[] = []) {
  log.release(now, shrinking);
  return log.since(FIRST);
}

test('a file is offered once it is quiet, and counts as lag before', (t) => {
  const log = logOf(written('/d/a'));
  t.deepEqual(offeredAt(log, 499), NONE);
  t.deepEqual([log.bytesSince(FIRST), log.pendingFor(499)], [7, 499]);
  t.deepEqual(offeredAt(log, 500), { ...NONE, entries: ['/d/a'] });
  t.deepEqual(log.since(log.head), NONE);
});

test('a file that is written all the time is offered after 10 s', (t) => {
  const log = logOf(written('/d/a'));
  log.note(written('/d/a'), 9_900);
  t.deepEqual(offeredAt(log, 9_999), NONE);
  t.deepEqual(offeredAt(log, 10_000)?.entries, ['/d/a']);
});

test('a renamed log is offered before its old name goes', (t) => {
  const log = logOf(removed('/d/log'), { ...written('/d/log.1'), isMoved: true });
  log.note(written('/d/log.1'), 450);
  t.deepEqual(offeredAt(log, 500), { ...NONE, entries: ['/d/log.1'] });
});

test('an answer claims no write that is pending or unseen', (t) => {
  const log = logOf();
  t.is(log.completeUntil(9_000, 9_100), 9_000);
  log.note(written('/d/a'), 9_000);
  t.is(log.completeUntil(9_000, 9_100), 7_000);
  log.noteUnseen('slight', 9_200);
  log.release(20_000);
  t.is(log.completeUntil(20_000, 20_000), 7_200);
});

/** Returns the seconds in which a file is offered that is written each second, with the sizes that `sizeAt` gives. */
function secondsOfCopies(sizeAt: (second: number) => number, isNew = false): readonly number[] {
  const log = logOf();
  return Array.from({ length: 25 }, (_, second) => second).filter((second) => {
    const before = log.head;
    log.note({ ...written('/d/log'), bytes: sizeAt(second), isNew }, second * 1_000);
    log.release(second * 1_000 + 600);
    return log.head > before;
  });
}

test('a growing or large file that is changed in place is offered once in 10 s', (t) => {
  t.deepEqual(
    secondsOfCopies((second) => second),
    [0, 10, 20],
  );
  t.deepEqual(
    secondsOfCopies(() => 50e6),
    [0, 10, 20],
  );
  t.is(secondsOfCopies(() => 7).length, 25);
  t.is(secondsOfCopies((second) => second, true).length, 25);
});

test('the end of an upload that has stalled does not wait', (t) => {
  const log = logOf({ ...written('/d/a'), isNew: true });
  log.release(500);
  const before = log.head;
  log.note({ ...written('/d/a'), bytes: 50e6 }, 1_000);
  log.release(1_500);
  t.deepEqual(log.since(before)?.entries, ['/d/a']);
});

test('the changes of an emptied directory are forgotten, and those of others stay', (t) => {
  const log = logOf(removed('/d/a'), written('/data/a'));
  log.forget('/d');
  t.deepEqual(offeredAt(log, 2_000), { ...NONE, entries: ['/data/a'] });
  t.false(log.hasChanged('/d/a'));
});

test('a lock file that comes and goes causes no growing lag', (t) => {
  const log = logOf();
  for (let now = 0; now <= 30_000; now += 1_000) {
    log.note({ ...written('/d/lock'), isNew: true }, now);
    log.note(removed('/d/lock'), now + 50);
    log.release(now + 600);
    t.true(log.pendingFor(now + 600) < 2_000);
  }
});

test('removals in a shrinking directory and comparisons wait, and other changes do not', (t) => {
  const log = logOf(removed('/d/first'), written('/d/new'), removed('/e/other'));
  log.noteUnseen('certain', 4_000);
  t.deepEqual(offeredAt(log, 5_000, ['/d']), {
    ...NONE,
    entries: ['/d/new'],
    removed: ['/e/other'],
  });
  t.is(offeredAt(log, 5_500), undefined);
});

test('a replaced directory stands for its contents, also after a later change', (t) => {
  const log = logOf(removed('/d/t/x'), { ...removed('/d/t'), wasDirectory: true });
  t.deepEqual(offeredAt(log, 1_500), { ...NONE, removed: ['/d/t'] });
  log.note({ ...written('/d/t'), kind: 'directory' }, 1_500);
  t.deepEqual(offeredAt(log, 2_000), { ...NONE, trees: ['/d/t'] });
  t.true(log.hasChanged('/d/t/unlisted'));
});

test('a new directory explains no file that another host has in it', (t) => {
  t.false(logOf({ ...written('/d/t'), kind: 'directory' }).hasChanged('/d/t/x'));
});

test('the last pass gets all changes, and a number that no standby has yet', (t) => {
  const log = logOf(written('/d/a'), removed('/d/b'));
  const number = log.releaseAll(1);
  t.deepEqual(log.since(FIRST), { ...NONE, entries: ['/d/a'], removed: ['/d/b'] });
  t.true(log.releaseAll(2) > number);
  log.noteUnseen('slight', 2);
  t.deepEqual(offeredAt(log, 3)?.entries, ['/d/a']);
  log.releaseAll(3);
  t.is(log.since(number), undefined);
});

test('a standby compares all files each day, and after too many changes', (t) => {
  t.is(offeredAt(logOf(), 86_400_000), undefined);
  const log = logOf();
  for (let index = 0; index <= PATHS_MAX; index += 1) log.note(written(`/d/${index}`), 0);
  log.release(1_000);
  t.is(log.since(log.head - 1), undefined);
});

test('only what rsync has not written is a foreign change', (t) => {
  const foreign = new ForeignChanges();
  t.true(foreign.beginPass(0));
  foreign.onChange(written('/d/a'));
  foreign.onChange({ ...written('/d/t'), kind: 'directory' });
  foreign.onWritten('/d/a');
  foreign.endPass();
  t.false(foreign.beginPass(0));
  foreign.onChange(removed('/d/b'));
  foreign.endPass();
  t.true(foreign.beginPass(0));
  t.deepEqual([foreign.has('/d/a'), foreign.has('/d/b')], [false, true]);
  foreign.endPass();
  foreign.onChange(written('/d/a'));
  t.true(foreign.beginPass(0));
});

test('all changes count as seen only from the pass after the last lost event', (t) => {
  const foreign = new ForeignChanges();
  for (const time of [1, 2]) foreign.beginPass(time);
  t.is(foreign.seesAllSince, 1);
  foreign.onUnseen('certain');
  foreign.beginPass(3);
  t.is(foreign.seesAllSince, 3);
});

// Tests which of its files a Redis server loads, and how far they reach.
import test from 'ava';
import { hasReached, loadsAof, startPointOf } from './disk-data.ts';
import { EMPTY_DISK } from './rows.fixture.ts';

test('the log is loaded if it may have more than the dump', (t) => {
  const dump = { path: '', hasData: true, startedAt: 10_000, writtenAt: 20_000 };
  const logAt = (writtenAt: number) => ({
    dump,
    aof: { path: '', hasData: true, writtenAt, position: '1.0' },
    unusedFile: undefined,
  });
  const disks = [EMPTY_DISK, { ...EMPTY_DISK, dump }, logAt(9_000), logAt(15_000), logAt(21_000)];
  t.deepEqual(
    disks.map((disk) => loadsAof(disk, true)),
    [true, false, false, true, true],
  );
  t.deepEqual(
    disks.map((disk) => loadsAof(disk, false)),
    [false, false, false, false, true],
  );
});

test('files have reached a point by the time in the dump, or by the position of the log', (t) => {
  const point = { time: 100, aofPosition: '2.90' };
  // Each dump was copied here a moment ago.
  const reaches = (startedAt: number, writtenAt: number, position: string) => {
    const disk = {
      dump: { path: '', hasData: true, startedAt, writtenAt: 900_000 },
      aof: { path: '', hasData: true, writtenAt, position },
      unusedFile: undefined,
    };
    return hasReached(startPointOf(disk, true), loadsAof(disk, true), point);
  };
  t.true(reaches(10_000, 50_000, '2.90'), 'a log without writes since');
  t.true(reaches(10_000, 200_000, '3.0'), 'a rewritten log');
  t.false(reaches(10_000, 901_000, '2.89'), 'a copy of an old log');
  t.true(reaches(60_000, 50_000, '2.90'), 'a dump of the whole log');
  t.false(reaches(60_000, 50_000, '1.99'), 'a dump of an old log');
  t.true(reaches(100_000, 50_000, '1.99'), 'a new dump');
});

test('a dump does not get the position of a log that was written after its start', (t) => {
  const reaches = (writtenAt: number) => {
    const dump = { path: '', hasData: true, startedAt: 60_000, writtenAt: 90_000 };
    const aof = { path: '', hasData: true, writtenAt, position: '2.90' };
    const start = startPointOf({ ...EMPTY_DISK, dump, aof }, false);
    return hasReached(start, false, { time: 100, aofPosition: '2.90' });
  };
  t.deepEqual([61_000, 61_001].map(reaches), [true, false]);
});

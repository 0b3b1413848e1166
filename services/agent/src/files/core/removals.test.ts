// R2: tests when removals count as a series that may empty a directory.
import test from 'ava';
import type { Change } from './change-log.ts';
import { Removals } from './removals.ts';

const removed = (path: string): Change => ({
  path,
  kind: 'nothing',
  wasDirectory: false,
  bytes: 0,
});
const created = (path: string): Change => ({ ...removed(path), kind: 'file', isNew: true });

test('a series lasts until a pause of 1.5 s, and is checked after a minute', (t) => {
  const removals = new Removals();
  for (let now = 0; now <= 60_000; now += 1_000) {
    removals.note(removed(`/d/${now}`), now);
    t.is(removals.areOver(now), now === 60_000);
  }
  t.deepEqual([removals.areUnderWay(61_499), removals.areUnderWay(61_500)], [true, false]);
});

test('only the files that come after its start are new', (t) => {
  const removals = new Removals();
  removals.note(created('/d/before'), 0);
  for (const name of ['a', 'b', 'c']) removals.note(removed(`/d/${name}`), 100);
  removals.note(created('/d/a'), 200);
  t.deepEqual(
    ['/d/before', '/d/a'].filter((path) => removals.isNew(path)),
    ['/d/a'],
  );
  removals.settle(2_000);
  t.false(removals.isNew('/d/a'));
});

test('renames and temporary files are no series', (t) => {
  const removals = new Removals();
  removals.note(removed('/d/unread'), 0);
  removals.note(created('/d/read'), 0);
  removals.note(created('/d/lock'), 100);
  removals.note(removed('/d/lock'), 400);
  removals.note({ ...removed('/d/temporary'), isTransient: true }, 500);
  t.false(removals.haveBegun);
});

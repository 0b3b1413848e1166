// Tests how the seed and the command line choose the work of a week.
import test from 'ava';
import { readWeekRequest } from './week-command-line.ts';
import { drawLongRun, drawNames, PIECE_NAMES } from './week-draw.ts';

test('a week follows from its seed, and begins with each kind of work', (t) => {
  const week = drawNames(1, 60);
  t.is(week.length, 60);
  t.deepEqual(drawNames(1, 20), week.slice(0, 20));
  t.notDeepEqual(drawNames(2, 60), week);
  t.deepEqual(week.slice(0, PIECE_NAMES.length).toSorted(), PIECE_NAMES.toSorted());
});

test("the week's command line takes named pieces, and refuses mistakes", (t) => {
  const read = (words: string) => readWeekRequest(`--database redis ${words}`.split(' '), 1);
  t.like(read('--only dump,import'), { pieces: [{ name: 'dump' }, { name: 'import' }] });
  t.throws(() => read('--only holiday'), { message: /no piece "holiday"/ });
  t.throws(() => read('--count 0'), { message: /--count takes/ });
  t.throws(() => read('--minutes 5 --count 3'), { message: /exclude each other/ });
});

test('a long run has each kind of work, but no restart of koi in its measured minutes', (t) => {
  const pieces = drawLongRun(1, 120);
  const measured = pieces.slice(pieces.findIndex(({ lasts }) => lasts !== undefined));
  t.is(new Set(pieces.map(({ name }) => name)).size, PIECE_NAMES.length);
  t.is(
    measured.reduce((sum, { lasts = 0 }) => sum + lasts, 0),
    120 * 60_000,
  );
  t.notRegex(measured.map(({ name }) => name).join(), /reboot|upgrade|stop|away/);
});

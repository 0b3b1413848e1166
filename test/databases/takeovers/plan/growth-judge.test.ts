// Tests that the judge of growth finds leaks, and takes neither a warm-up nor garbage for one.
import test from 'ava';
import { judgeGrowth, PROGRAMS, type ProcessSize } from './growth-judge.ts';

/** Only koi-runner changes. */
function harmOf(change: (reading: number) => Partial<ProcessSize>, length = 100) {
  const readings = Array.from({ length }, (_, reading) =>
    PROGRAMS.map((program, id) => ({
      host: 'a',
      program,
      id,
      memory: 30,
      files: 20,
      ...(program === 'koi-runner' && change(reading)),
    })),
  );
  return judgeGrowth(['a'], readings).harm.map(({ kind, text }) => `${kind}: ${text}`);
}

test('a warm-up, garbage and files that are closed again are no growth', (t) => {
  t.deepEqual(
    harmOf((n) => ({ memory: 30 + Math.min(n, 25) })),
    [],
  );
  t.deepEqual(
    harmOf((n) => ({ memory: 30 + (n % 20), files: n > 90 ? 50 : 20 })),
    [],
  );
});

test('a leak of files is found, and one of memory that is smaller than the garbage', (t) => {
  t.deepEqual(
    harmOf((n) => ({ files: 20 + Math.floor(n / 12) })),
    ['growth: koi-runner went from 30.0 to 30.0 MB, and from 22 to 26 open files'],
  );
  t.deepEqual(
    harmOf((n) => ({ memory: 30 + (n % 25) + n / 10 })),
    ['growth: koi-runner went from 32.5 to 37.5 MB, and from 20 to 20 open files'],
  );
});

test('a restart, an absent process and a short run do not pass', (t) => {
  const hidden = ['unfinished: koi-runner was restarted or absent, which would hide a leak'];
  t.deepEqual(
    harmOf((n) => ({ id: n < 60 ? 7 : 8 })),
    hidden,
  );
  t.deepEqual(
    harmOf(() => ({ host: 'b' })),
    hidden,
  );
  t.deepEqual(
    harmOf(() => ({}), 7),
    ['unfinished: too few readings to judge growth'],
  );
});

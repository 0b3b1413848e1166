// Tests the text of the file DATA.koi.
import test from 'ava';
import { markIn, markLines } from './mark-text.ts';

test('marks of one line and of two are read, and an unreadable one means broken data', (t) => {
  t.deepEqual(markIn('good\n'), { state: 'good' });
  t.deepEqual(markIn('good\nprimary 7\n'), { state: 'good', role: 'primary', history: 7 });
  t.deepEqual(
    [undefined, '', '\0\0', 'astray\n'].map((text) => markIn(text).state),
    ['none', 'broken', 'broken', 'diverged'],
  );
  t.deepEqual(markLines({ state: 'diverged', role: 'by-hand' }), ['astray', 'by-hand']);
});

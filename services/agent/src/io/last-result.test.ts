// Tests that a result is kept only for the same arguments.
import test from 'ava';
import { keepingLastResult } from './last-result.ts';

test('a function runs again when an argument changes, comes or goes', (t) => {
  let runs = 0;
  const run = keepingLastResult((...words: string[]) => `${words.join('')}${++runs}`);
  t.deepEqual(
    [run('a'), run('a'), run('a', 'b'), run('a', 'c'), run('a')],
    ['a1', 'a1', 'ab2', 'ac3', 'a4'],
  );
});

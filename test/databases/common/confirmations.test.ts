// Tests that the writer's records show two writable servers, and only those.
import test from 'ava';
import { writesAtOnce } from './confirmations.ts';

/** Each row is "HOST STREAK SENT CONFIRMED". */
function countIn(...rows: readonly string[]): number {
  const confirmed = rows.map((text, row) => {
    const [, streak = 0, sentAt = 0, at = 0] = text.split(' ').map(Number);
    return { row, client: '', host: text.charAt(0), connection: 1, streak, sentAt, at };
  });
  return writesAtOnce(confirmed).length;
}

test('one row between those of another server is found', (t) => {
  t.is(countIn('a 1 0 1', 'b 2 2 3', 'a 1 4 5'), 1);
});

test('a late answer, a master that returns and a second client are no fault', (t) => {
  t.is(countIn('a 1 0 1', 'b 2 3 4', 'a 1 2 5', 'b 2 6 7'), 0);
  t.is(countIn('a 1 0 1', 'b 2 2 3', 'a 3 4 5'), 0);
  t.is(countIn('a 1 0 1', 'a 2 2 3', 'a 1 4 5'), 0);
});

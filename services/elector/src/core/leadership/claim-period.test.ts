// Tests when a claim without a majority goes on (P6).
import test from 'ava';
import { ClaimPeriod } from './claim-period.ts';

function periodWith(granted: string, writing: string): ClaimPeriod {
  const period = new ClaimPeriod(0);
  for (const name of granted) period.noteGrant(name);
  for (const name of writing) period.noteWriting(name);
  return period;
}

test('P6: a claim goes on only if the writes under way would complete a majority', (t) => {
  t.true(periodWith('b', 'c').awaitsOnlyWrites('durable', 3));
  t.true(periodWith('bc', '').awaitsOnlyWrites('writing', 3));
  t.false(periodWith('b', 'b').awaitsOnlyWrites('durable', 3), 'b counts once');
  t.false(periodWith('bc', '').awaitsOnlyWrites('durable', 3), 'these grants came too late');
  t.false(periodWith('b', 'c').awaitsOnlyWrites('stuck', 3));
});

test('P6: a claim does not wait for a term that an elector can never grant', (t) => {
  const period = periodWith('b', 'c');
  period.noteFinalRefusal();
  t.false(period.awaitsOnlyWrites('durable', 3));
});

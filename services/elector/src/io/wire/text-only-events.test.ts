// Tests that a lost lease is read from the text of a stored event.
import test from 'ava';
import { lostLeaseIn } from './text-only-events.ts';

for (const [left, margin, late] of [
  ['0 ms before anybody else could be promoted', 0, false],
  ['963 ms before anybody else could be promoted; whether web is down is not known', 963, false],
  ['40 ms after somebody else could be promoted', 40, true],
  ['16.1 s after somebody else could be promoted', 16_100, true],
  ['3 min after somebody else could be promoted', 180_000, true],
  ['2.5 h after somebody else could be promoted', 9_000_000, true],
  ['for ever after somebody else could be promoted', undefined, false],
] as const) {
  test(`the margin is read from: ${left}`, (t) => {
    const summary = `down 37 ms after the lease ended, ${left}`;
    t.deepEqual(lostLeaseIn(`epoch 12: ${summary}`), { epoch: 12, margin, late, summary });
  });
}

test('an epoch that is missing or too high is not known', (t) => {
  const unknown = { epoch: 0, margin: undefined, late: false, summary: 'down' };
  t.deepEqual(lostLeaseIn('down'), unknown);
  t.deepEqual(lostLeaseIn(`epoch ${2 ** 52 + 1}: down`), unknown);
});

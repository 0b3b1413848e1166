// Tests the note of a promotion.
import test from 'ava';
import { promotionIn, promotionText } from './value.ts';

test('the note of a promotion is read as it was written, and other text is none', (t) => {
  for (const passedOver of [
    [],
    [
      { host: 'db-2', offset: -1n },
      { host: 'c', offset: 500n },
    ],
  ])
    t.deepEqual(promotionIn(promotionText({ epoch: 8, passedOver })), { epoch: 8, passedOver });
  t.is(promotionIn(''), undefined);
});
